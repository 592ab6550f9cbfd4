package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pando/internal/network/endpoint"
	"pando/internal/wait"
)

// A silent watch tests its member after probeAfter times Config.Timeout.
const probeAfter = 5

// recentEvents is how far back a watch can safely begin at etcd, whose history has 1,000 events.
const recentEvents = 800

// errHung ends a poll at a member that answers nothing, although its connection stays open.
var errHung = errors.New("the member does not answer")

// errSilent ends a request whose connection has delivered nothing for too long.
var errSilent = fmt.Errorf("the server has fallen silent: %w", os.ErrDeadlineExceeded)

// maxSilence is how long a connection may deliver nothing. Pando sends a bookmark sooner.
func (c *Client) maxSilence() time.Duration { return bookmarkEvery + c.cfg.Timeout }

// impatientBody cancels its request if one read takes longer than the limit.
type impatientBody struct {
	io.ReadCloser
	limit  time.Duration
	cancel context.CancelCauseFunc
}

func (b impatientBody) Read(p []byte) (int, error) {
	late := time.AfterFunc(b.limit, func() { b.cancel(errSilent) })
	defer late.Stop()
	return b.ReadCloser.Read(p)
}

// prober tells a hung member or a dead connection from a quiet key, during one poll of a watch.
type prober struct {
	client  *Client
	taken   atomic.Pointer[reply] // nil until the poll has got a header
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

// startProber returns the context for the next poll of w, which may end with errHung or errSilent.
// The caller calls stop.
func startProber(ctx context.Context, w Watcher) (context.Context, *prober) {
	c := w.client
	p := &prober{client: c}
	ctx, p.cancel = context.WithCancelCause(ctx)
	if len(c.Endpoints()) > 1 { // or there is nowhere else to go
		p.running.Go(func() {
			for wait.Sleep(ctx, probeAfter*c.cfg.Timeout) {
				if !p.memberResponds(ctx) {
					p.cancel(errHung)
				}
			}
		})
	}
	p.running.Go(func() {
		quiet := wait.Sleep(ctx, c.maxSilence())
		for quiet {
			quiet = p.staysQuiet(ctx, &w)
		}
		wait.Sleep(ctx, c.cfg.Timeout) // the poll may be about to get the same event
		p.cancel(errSilent)
	})
	return ctx, p
}

func (p *prober) stop() {
	p.cancel(nil)
	p.running.Wait()
}

// staysQuiet repeats an overdue poll on a new connection, and reports whether the repetition gets nothing
// either. Pando responds at once. etcd sends no bookmarks, and its history may have moved on, so only the
// overdue poll can still deliver the next event without a gap. That poll is kept while the key is quiet.
func (p *prober) staysQuiet(ctx context.Context, w *Watcher) bool {
	p.client.http.CloseIdleConnections()
	if !p.memberResponds(ctx) {
		return false
	}
	if taken := p.taken.Load(); taken != nil {
		w.begin(taken)
	}
	limited, cancel := context.WithTimeout(ctx, bookmarkEvery)
	defer cancel()
	event, err := p.client.key(limited, w.request(0))
	if err == nil && w.ignores(event.Node.Key) {
		w.next = event.Node.ModifiedIndex + 1
		return true
	}
	cleared, _ := errors.AsType[*Error](err)
	if IsCode(err, CodeCleared) && cleared.Index > w.next+recentEvents {
		w.next = cleared.Index - recentEvents
		return true
	}
	return limited.Err() != nil && ctx.Err() == nil
}

// ignores reports whether a waiting poll ignores the events of a key, although a search of etcd's
// history finds them. That search finds hidden keys, and takes /web1 for a directory above /web10.
func (w *Watcher) ignores(key string) bool {
	watched, changed := endpoint.CleanKey(w.key+"/"), endpoint.CleanKey(key+"/")
	if below, ok := strings.CutPrefix(changed, watched); ok {
		return strings.Contains("/"+below, "/_")
	}
	return !strings.HasPrefix(watched, changed)
}

// memberResponds takes a response with any status for a sign of life.
func (p *prober) memberResponds(ctx context.Context) bool {
	all, at := p.client.targets(), 0
	if taken := p.taken.Load(); taken != nil {
		at = slices.IndexFunc(all, func(t target) bool { return t.url == taken.endpoint })
	}
	if at < 0 {
		return true
	}
	resp, _, err := p.client.try(ctx, all[at], request{method: http.MethodGet, path: "/version", probe: true})
	if err == nil {
		_ = resp.Close()
	} else if ctx.Err() == nil {
		p.client.failed(all[at].url)
	}
	return err == nil
}
