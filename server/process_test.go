package server

import (
	"context"
	"errors"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"pando/config"
	"pando/internal/api/ports"
)

// recordedProcess has two parts, with a goroutine between them. It notes the steps of its stop.
func recordedProcess(t *testing.T) (p *process, steps *[]string) {
	cfg, err := config.Parse([]string{
		"--data-dir", t.TempDir(), "--listen-peer-urls", "http://127.0.0.1:0",
		"--listen-client-urls", "http://127.0.0.1:0", "--advertise-client-urls", "http://127.0.0.1:0",
	})
	if err != nil {
		t.Fatal(err)
	}
	core, logs := observer.New(zap.InfoLevel)
	if p, err = newProcess(cfg, ports.Member, Options{Logger: zap.New(core)}); err != nil {
		t.Fatal(err)
	}
	steps = new([]string)
	p.onClose(func() {
		for _, line := range logs.FilterMessage("stopped").All() {
			*steps = append(*steps, line.Message)
		}
	})
	p.lastWords("stopped")
	p.onClose(p.ports.Close)
	p.onClose(func() { *steps = append(*steps, "first") })
	closed := make(chan struct{})
	p.run(func(ctx context.Context) {
		<-ctx.Done()
		<-closed
		*steps = append(*steps, "goroutine")
	})
	p.onClose(func() {
		*steps = append(*steps, "second")
		close(closed)
	})
	return p, steps
}

func TestProcessClosesInReverse(t *testing.T) {
	p, steps := recordedProcess(t)
	p.check(nil)
	if err := p.Close(); err != nil || strings.Join(*steps, " ") != "second goroutine first stopped" {
		t.Errorf("got %v after %q", err, *steps)
	}
}

func TestAbortKeepsTheFirstError(t *testing.T) {
	p, steps := recordedProcess(t)
	p.onClose(func() { p.check(errors.New("a consequence")) })
	cause := errors.New("the cause")
	if left, err := p.abort(cause); left != nil || err != cause || strings.Join(*steps, " ") != "second goroutine first" {
		t.Errorf("got %v, %v after %q", left, err, *steps)
	}
}
