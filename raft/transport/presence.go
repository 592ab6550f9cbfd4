package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/network/admission"
	"pando/internal/wait"
)

const (
	presencePath = "/raft/presence"

	// Attempts to reach a peer that is not there are that far apart; the pause doubles up to the last.
	firstPresenceRetry = 100 * time.Millisecond
	lastPresenceRetry  = time.Second
	newcomerRetry      = 200 * time.Millisecond // it is expected, and gets nothing before it has answered
	presenceAnswer     = 5 * time.Second        // how long a peer may take to answer the request

	// A broken connection is dialled again at once, but only so many times in a row.
	maxRedials = 3
	// secondLook is the pause before the attempt that tells another reset from a dead process.
	secondLook = 5 * time.Millisecond
)

// A presence is a connection that ends as soon as the other process does, because the kernel closes what a dead process
// leaves behind. rafthttp does not tell when its streams end: it logs, and dials again. Messages go along it (stream.go).

// presences are those that are held open here for others, one for each at most: a newer one ends the older.
type presences struct {
	mu  sync.RWMutex
	own map[uint64]*presence
}

type presence struct {
	end    context.CancelFunc
	stream *stream
}

func (p *presences) replace(id uint64, mine *presence) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if older := p.own[id]; older != nil {
		older.end()
	}
	p.own[id] = mine
}

func (p *presences) forget(id uint64, mine *presence) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.own[id] == mine {
		delete(p.own, id)
	}
}

// cut ends the one of a peer that is no member any more.
func (p *presences) cut(id uint64) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if mine := p.own[id]; mine != nil {
		mine.end()
	}
}

// streamTo returns the connection that a peer has here, or nil.
func (p *presences) streamTo(id uint64) *stream {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if mine := p.own[id]; mine != nil {
		return mine.stream
	}
	return nil
}

// send sends a message along that connection, if there is one.
func (p *presences) send(m *raftpb.Message) bool {
	s := p.streamTo(m.GetTo())
	return s != nil && s.send(m)
}

// holdPresence serves GET /raft/presence: a head at once, and a body that ends with this transport.
func (t *Transport) holdPresence(w http.ResponseWriter, r *http.Request, from uint64) *refusal {
	if r.Header.Get("X-Raft-To") != hex(t.cfg.MemberID) {
		return errReceiver
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	w.Header().Set(goodbyeHeader, "yes")
	c, head, err := hijack(w)
	if err != nil {
		return badRequest("a presence needs a connection of its own: %v", err)
	}
	mine := &presence{end: cancel, stream: newStream(c, head, t.cfg.Election)}
	t.held.replace(from, mine) // before the peer knows that it has an answer
	if t.cfg.Handler.Removed(from) {
		cancel() // meanwhile: cut may have come too early
	}
	defer context.AfterFunc(t.ctx, func() { mine.stream.sayGoodbye(t.cfg.Failure()) })()
	mine.stream.serve(ctx)
	if mine.stream.timedOut.Load() {
		t.warnSeldom(t.cfg.Name(from) + " did not acknowledge packets, so its connection timed out: check its machine and the network")
	}
	t.held.forget(from, mine)
	(&receiver{t}).ReportUnreachable(from) // what was on the way may be lost
	return nil
}

// attend begins, renews or ends the presence connection to a peer, after its URLs or what it is have changed. It wants the
// lock held.
func (t *Transport) attend(id uint64, p *peer) {
	if p.cancel != nil {
		p.cancel()
		p.cancel = nil
		p.owesGoodbye.Store(false)
	}
	if p.kind == Etcd {
		return
	}
	ctx, cancel := context.WithCancel(t.ctx)
	p.cancel = cancel
	t.running.Add(1) // not stopped: the caller has looked
	go t.watch(ctx, id, p.urls, p.knock)
}

// watch holds a presence connection to a peer for as long as ctx lasts.
func (t *Transport) watch(ctx context.Context, id uint64, urls []string, knock <-chan struct{}) {
	defer t.running.Done()
	pause := firstPresenceRetry
	for i := 0; ; i++ {
		held, err := t.present(ctx, id, urls[i%len(urls)])
		switch {
		case ctx.Err() != nil:
			return
		case held:
			t.redial(ctx, id, urls[i%len(urls)], err)
			pause = firstPresenceRetry
		default:
			t.log.Debug("no connection to a peer", zap.String("peer", hex(id)), zap.Error(err))
			pause = min(2*pause, t.longestPause(id))
		}
		if !wait.SleepUnless(ctx, pause, knock) {
			return
		}
	}
}

// redial replaces a connection that has broken, and the next ones, until that fails. Proxies and
// firewalls also break connections, so only that failure shows that the peer's process has ended.
func (t *Transport) redial(ctx context.Context, id uint64, url string, err error) {
	pace := rate.NewLimiter(rate.Every(firstPresenceRetry), maxRedials)
	for held := true; held && ctx.Err() == nil; {
		t.log.Debug("the connection to a peer broke", zap.String("peer", hex(id)), zap.Error(err))
		t.lostSight(id)
		if pace.Wait(ctx) != nil {
			return
		}
		held, err = t.present(ctx, id, url)
		// A proxy in front of a dead process accepts, and then closes. But so does a second reset.
		unclear := !held && !unanswered(err) && !errors.Is(err, syscall.ECONNREFUSED)
		if unclear && wait.Sleep(ctx, secondLook) {
			held, err = t.present(ctx, id, url)
		}
	}
	if ctx.Err() == nil && !unanswered(err) {
		t.noteCrash(id, err)
		t.cfg.Broken(id)
	}
}

// unanswered reports whether an attempt to connect has failed without a word from the other side.
func unanswered(err error) bool {
	_, lookup := errors.AsType[*net.DNSError](err)
	network, ok := errors.AsType[net.Error](err)
	return lookup || ok && network.Timeout() || errors.Is(err, context.Canceled)
}

func (t *Transport) longestPause(id uint64) time.Duration {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if p := t.peers[id]; p != nil && p.kind == Newcomer {
		return newcomerRetry
	}
	return lastPresenceRetry
}

// present returns when the connection has ended, or could not be made: then held is false.
func (t *Transport) present(ctx context.Context, id uint64, base string) (held bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	request, err := t.newRequest(t.timed(ctx, id), http.MethodGet, base+presencePath, nil, id)
	if err != nil {
		return false, err
	}
	late := time.AfterFunc(t.cfg.DialTimeout+wait.Stretch(presenceAnswer, t.cfg.Election), cancel)
	answer, err := t.roundTrip(t.client, request)
	late.Stop()
	foreign, _ := errors.AsType[*admission.ForeignResponder](err)
	if foreign != nil && foreign.Status == http.StatusNotFound { // etcd has no such path
		t.answeredAs(id, false, base)
	}
	if err != nil {
		return false, fmt.Errorf("no answer: %w", cmp.Or(ctx.Err(), err))
	}
	defer answer.Body.Close()
	t.answeredAs(id, true, base)
	if answer.StatusCode != http.StatusOK {
		return false, fmt.Errorf("%w: status %d", errTurnedAway, answer.StatusCode)
	}
	t.log.Debug("connected to a peer", zap.String("peer", hex(id)))
	t.expectGoodbye(id, answer.Header.Get(goodbyeHeader) != "")
	err = t.listenTo(ctx, id, answer.Body)
	if said, ok := errors.AsType[goodbyeError](err); ok {
		t.noteGoodbye(id, said.failure)
	}
	return true, err
}
