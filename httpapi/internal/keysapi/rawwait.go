package keysapi

import (
	"errors"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"pando/eventhistory"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/security/auth"
	"pando/internal/security/budget"
	"pando/internal/security/traffic"
	"pando/internal/wait"
	"pando/store"
)

// errWaitStopped ends a wait on a member that has stopped its watches. Package proxy knows the text.
var errWaitStopped = &wire.Failure{Status: http.StatusServiceUnavailable, Cause: "etcdserver: this member is stopping or quarantined"}

// someRawGet stands for the request of a wait, which is not kept. Nobody changes it.
var someRawGet = &http.Request{Method: http.MethodGet, URL: &url.URL{Path: wire.RawRoute}}

// keyWait is a GET of /v2/raw that waits for a key to exist, or to change. It follows the state of
// the key: its watcher only tells it when to look again. So it needs no history.
//
// It takes less memory than a watchResponse with its permit. Only one goroutine at a time calls its methods.
type keyWait struct {
	*Handler
	permit  permit // has the path
	client  *traffic.Client
	tag     uint64 // the modified index that the client knows; 0 if it waits for the key to exist
	watcher *eventhistory.Watcher
	timer   *time.Timer // nil without waitTimeout
	expired atomic.Bool // set by the timer
	cost    int32       // in the budget
	origin  int32       // from CORS.Find
}

// waitForKey answers once the key differs from what the client knows, which is what v shows. If it
// returns an error, nothing has been answered yet.
func (q *request) waitForKey(v *store.View, tag uint64) error {
	if err := parse.DiscardBody(q.w, q.r); err != nil {
		return err
	}
	k := &keyWait{Handler: q.Handler, permit: *q.permit(v), client: q.client, tag: tag}
	k.origin = int32(q.CORS.Find(q.r))
	cost, err := q.gate.Budget.OpenWatch(pathMemory(k.targets()) + k.permit.memory())
	if err != nil {
		return wire.OverBudget(q.w, budget.ErrWatchers, causeTooManyWatchers)
	}
	k.cost = int32(cost)
	k.client.BeginWatch(&k.permit.path)
	if parking := parkerOf(q.w); parking != nil {
		k.startTimer(q.added, parking.Waker())
		parking.ParkUnanswered(k.answerParked, k.close)
		return nil
	}
	defer k.close()
	k.waitAndAnswer(q.w, q.r, q.added)
	return nil
}

func (k *keyWait) answerParked(w http.ResponseWriter) (done bool) {
	return k.answerIfDue(w, parkerOf(w).Waker())
}

// waitAndAnswer waits in the request's goroutine, for a response that cannot be parked.
func (k *keyWait) waitAndAnswer(w http.ResponseWriter, r *http.Request, a *additions) {
	clear(r.Header) // with HTTP/2 it can take much more memory than the client has sent
	wake, woken := newWaker()
	k.startTimer(a, wake)
	for !k.answerIfDue(w, wake) {
		if !wait.For(r.Context(), woken) {
			panic(http.ErrAbortHandler) // returning would send 200, which reads as an empty value
		}
	}
}

func (k *keyWait) startTimer(a *additions, wake func()) {
	if a.ends {
		k.timer = time.AfterFunc(a.timeout, func() {
			k.expired.Store(true)
			wake()
		})
	}
}

func (k *keyWait) close() {
	if k.watcher != nil {
		k.watcher.Close()
	}
	if k.timer != nil {
		k.timer.Stop()
	}
	k.client.EndWatch(&k.permit.path)
	k.gate.Budget.CloseWatch(int64(k.cost))
}

// targets is recursive, because a key that is written below this one makes it a directory.
func (k *keyWait) targets() []eventhistory.Target {
	return []eventhistory.Target{{Path: k.permit.path, Recursive: true}}
}

// answerIfDue writes the whole response and returns true if the wait is over. Otherwise wake will
// be called when it may be over.
func (k *keyWait) answerIfDue(w http.ResponseWriter, wake func()) (done bool) {
	changed, err := k.awaitedState(wake)
	switch {
	case changed != nil && yields(w, k.valueSize(changed)):
		k.watcher.Close()
		k.watcher = nil // so that the next call looks at the key again
		return false
	case changed != nil || err != nil:
	case k.server.Led().Err() != nil:
		err = errNoLeader
	case !k.expired.Load():
		if err = k.checkRights(w); err == nil { // a change of the rules wakes the wait, too
			return false
		}
	}
	k.CORS.Allow(w.Header(), int(k.origin), true)
	k.SetDate(w)
	if err == nil {
		err = k.answer(w, changed)
	}
	if err != nil {
		k.fail(w, someRawGet, err)
	}
	return true
}

// valueSize returns the size of the key's value in a View, or 0 if the key is missing.
func (k *keyWait) valueSize(v *store.View) int {
	n, _ := v.Lookup(k.permit.path)
	if n == nil {
		return 0
	}
	return len(n.Value())
}

// awaitedState returns a View in which the key differs from what the client knows, or nil. After
// nil, a watcher is registered that misses no later change.
//
// It does not look at the key while that watcher is silent. A refresh gives the key a new index but
// no watcher an event, and must not end the wait.
func (k *keyWait) awaitedState(wake func()) (_ *store.View, err error) {
	if k.watcher != nil {
		event, ended := k.watcher.Poll()
		if event == nil && ended == nil {
			return nil, nil
		}
		k.watcher.Close()
		if v := k.changedView(); v != nil {
			return v, nil
		}
	}
	k.watcher, err = k.server.Watch(k.targets(), false, 0, wake)
	if err != nil { // a watch from now on needs no history, so only a stop refuses it
		return nil, errWaitStopped
	}
	return k.changedView(), nil
}

// changedView returns the current View, unless the key is there as the client knows it.
func (k *keyWait) changedView() *store.View {
	v := k.server.View()
	n, _ := v.Lookup(k.permit.path)
	if (n == nil && k.tag == 0) || (n != nil && !n.Dir() && n.Modified() == k.tag) {
		return nil
	}
	return v
}

// answer ends the wait with the key as v has it. v is nil if the time is over.
func (k *keyWait) answer(w http.ResponseWriter, v *store.View) error {
	unchanged := v == nil && k.tag != 0
	if v == nil {
		v = k.server.View()
	}
	if err := k.checkRights(w); err != nil {
		return err
	}
	if v.Index < k.gate.Guard.Now().ClosedInV2(wire.ClientKey(k.permit.path), false) {
		return k.answer(w, k.server.View()) // v may show a share that ended before checkRights
	}
	n, missing := v.Lookup(k.permit.path)
	switch {
	case unchanged:
		k.sendNotModified(w, v, k.tag)
	case n == nil:
		return asNotFound(missing, k.permit.path)
	case n.Dir():
		return store.NewError(store.CodeNotFile, k.permit.path, v.Index)
	default:
		k.client.Transferred(int(k.sendValue(w, someRawGet, v, k.permit.path, n)))
	}
	return nil
}

// checkRights decides again if the rules have changed during the wait. Unlike a watch, a wait can
// still be refused with a status, so a password that is no longer remembered is checked.
func (k *keyWait) checkRights(w http.ResponseWriter) error {
	err := k.permit.renew(k.Handler)
	if !errors.Is(err, auth.ErrUnverified) {
		return err
	}
	willWait(w)
	k.permit.who.NoWait = false
	defer func() { k.permit.who.NoWait = true }()
	return k.permit.renew(k.Handler)
}
