package server

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/api/ports"
	"pando/internal/host"
	"pando/internal/network/peer"
)

// The loggers' names.
const (
	logServer    = "etcdserver"
	logAPI       = "etcdhttp"
	logEngine    = "raft"
	logTransport = "rafthttp"
	logV3        = "v3"
)

const (
	// drainTime is how long requests that are under way may take at a stop.
	drainTime = 3 * time.Second
	// joinTimeout is how long a new member or a proxy may take to connect to a peer port.
	joinTimeout = 10 * time.Second
)

// process is the parts of a member or a proxy that have been built so far.
type process struct {
	options Options
	log     *zap.Logger
	ports   *ports.Ports

	life    context.Context // ends when a stop begins
	endLife context.CancelFunc
	drain   context.Context // ends when a stop has waited long enough for requests
	cut     context.CancelFunc
	failed  context.Context // its cause is the first fatal error
	fail    context.CancelCauseFunc
	closers []func() // in the order of building
}

// newProcess binds the ports, before the log is opened.
func newProcess(cfg *config.Config, kind ports.Kind, o Options) (p *process, err error) {
	p = &process{options: o, log: o.Logger.Named(logServer)}
	p.life, p.endLife = context.WithCancel(context.Background())
	p.drain, p.cut = context.WithCancel(context.Background())
	p.failed, p.fail = context.WithCancelCause(context.Background())
	p.ports, err = ports.Open(p.life, cfg, kind, o.Network, p.log, p.fail)
	return p, err
}

// onClose adds what undoes the last step.
func (p *process) onClose(undo func()) { p.closers = append(p.closers, undo) }

// run starts a goroutine that returns when its context ends. A stop waits for it before it closes
// the parts that were built earlier.
func (p *process) run(work func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { work(p.life) })
	p.onClose(running.Wait)
}

// check ends the process if there is an error. Only the first one counts.
func (p *process) check(err error) {
	if err != nil {
		p.fail(err)
	}
}

// Failed implements Process.
func (p *process) Failed() <-chan struct{} { return p.failed.Done() }

// Close implements Process.
func (p *process) Close() error {
	p.endLife()
	defer time.AfterFunc(drainTime+host.ExtraDrain(), p.cut).Stop()
	for _, undo := range slices.Backward(p.closers) {
		undo()
	}
	return context.Cause(p.failed)
}

// abort closes a process whose start has failed.
func (p *process) abort(err error) (Process, error) {
	p.fail(err)
	return nil, p.Close()
}

// lastWords are logged at the end of a stop without an error. They come before all other steps.
func (p *process) lastWords(text string) {
	p.onClose(func() {
		if p.failed.Err() == nil {
			p.log.Info(text)
		}
	})
}

// peerClient returns a client for the calls to peer ports that do not use the transport.
func (p *process) peerClient(cfg *config.Config) peer.Client {
	return peer.Client{HTTP: p.ports.PeerClient(peer.DialTimeout(cfg.Election)), Election: cfg.Election}
}
