package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"pando/internal/host/wait"
)

// A silent watch tests its member after probeAfter times Config.Timeout.
const probeAfter = 5

// errHung ends a poll at a member that answers nothing, although its connection stays open.
var errHung = errors.New("the member does not answer")

// prober tells a hung member from a quiet key, during one poll of a watch.
type prober struct {
	client   *Client
	endpoint atomic.Pointer[string] // that has taken the poll; nil while none has
	cancel   context.CancelCauseFunc
	running  sync.WaitGroup
}

// startProber returns the context for the poll, which may end with errHung. The caller calls stop.
func (c *Client) startProber(ctx context.Context) (context.Context, *prober) {
	p := &prober{client: c}
	ctx, p.cancel = context.WithCancelCause(ctx)
	if len(c.Endpoints()) > 1 { // or there is nowhere else to go
		p.running.Go(func() {
			for wait.Sleep(ctx, probeAfter*c.cfg.Timeout) {
				p.probe(ctx)
			}
		})
	}
	return ctx, p
}

func (p *prober) stop() {
	p.cancel(nil)
	p.running.Wait()
}

// probe takes an answer with any status for a sign of life.
func (p *prober) probe(ctx context.Context) {
	all, at := p.client.targets(), 0
	if taken := p.endpoint.Load(); taken != nil {
		at = slices.IndexFunc(all, func(t target) bool { return t.url == *taken })
	}
	if at < 0 {
		return
	}
	resp, _, err := p.client.try(ctx, all[at], request{method: http.MethodGet, path: "/version"})
	if err == nil {
		_ = resp.Close()
	} else if ctx.Err() == nil {
		p.client.failed(all[at].url)
		p.cancel(errHung)
	}
}
