package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster/history"
	"pando/test/harness/keys"
)

// Watch describes a watcher of all the clients' keys. When a member falls silent or breaks the
// connection, the watcher continues at the next member, from the index where it was.
type Watch struct {
	API history.API
	// Members are asked in turn. nil means all that run this version: etcd's v2 watches skip what a
	// member gets in a snapshot.
	Members []*Member
	// Client is etcd's client of the v3 API, which chooses the members by itself. It may be nil.
	Client  clientv3.Watcher
	Stream  bool          // v2: it reads a stream=true watch, instead of asking for each event
	Silence time.Duration // after which it leaves a member, which may have nothing to tell
	// Restarts says that the events which it needs may be cleared or compacted. It then begins anew.
	Restarts bool
}

// Watcher is a Watch that runs.
type Watcher struct {
	Watch
	c      *Clients
	record *history.Watch
	last   atomic.Uint64
	err    atomic.Pointer[error]
}

// Watch starts a watcher, which begins after the highest index in the history and runs until Close.
func (c *Clients) Watch(watch Watch) *Watcher {
	w := &Watcher{Watch: watch, c: c}
	w.begin()
	c.watching.start(w.run)
	return w
}

// Last is the index of the latest event.
func (w *Watcher) Last() uint64 { return w.last.Load() }

// Err says why the watcher has ended.
func (w *Watcher) Err() error {
	if err := w.err.Load(); err != nil {
		return *err
	}
	return nil
}

func (w *Watcher) fail(format string, args ...any) { w.err.Store(new(fmt.Errorf(format, args...))) }

func (w *Watcher) begin() {
	record, from := w.c.History.Watch(w.API, w.c.options.Dir)
	w.record = record
	w.last.Store(from)
	w.err.Store(nil)
}

func (w *Watcher) take(e history.Event) {
	w.c.Tell(w.record, e)
	w.last.Store(e.Index)
}

func (w *Watcher) run(ctx context.Context) {
	for n := 0; w.Err() == nil && pause(ctx, firstPause); n++ {
		members := w.Members
		if members == nil {
			members = w.c.started(func(p *history.Process) bool { return !p.Older })
		}
		if len(members) > 0 {
			w.follow(ctx, members[n%len(members)].root)
		}
		if w.Err() != nil && w.Restarts && pause(ctx, w.Silence) {
			w.begin()
		}
	}
}

// follow stays with one member until it is silent or breaks off.
func (w *Watcher) follow(ctx context.Context, s *session) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	quiet := time.AfterFunc(w.Silence, cancel)
	defer quiet.Stop()
	take := func(e history.Event) {
		quiet.Reset(w.Silence)
		w.take(e)
	}
	switch {
	case w.Client != nil:
		w.followClient(ctx, take)
	case w.API == history.V3:
		_ = s.withToken(ctx, func(ctx context.Context, _ string) error { return w.followV3(ctx, s, take) })
	case w.Stream:
		w.followStream(ctx, s, take)
	default:
		w.poll(ctx, s, 0, take)
	}
}

// followV3 reads one stream. If the member refuses the watch for lack of a login, the next one is asked.
func (w *Watcher) followV3(ctx context.Context, s *session, take func(history.Event)) error {
	dir := w.c.options.Dir
	stream, _, err := s.openWatchV3(ctx, &pb.WatchCreateRequest{
		Key: []byte(dir + "/"), RangeEnd: []byte(dir + "0"), StartRevision: int64(w.Last()) + 1, PrevKv: true,
	})
	for err == nil {
		var r *pb.WatchResponse
		r, err = stream.Recv()
		if r.GetCanceled() {
			w.fail("the watch ended after revision %d: %v", w.Last(), r)
			return errors.New(r.CancelReason)
		}
		for _, e := range r.GetEvents() {
			take(w.eventOfV3(e))
		}
	}
	return err
}

func (w *Watcher) followClient(ctx context.Context, take func(history.Event)) {
	prefix, from := w.c.options.Dir+"/", clientv3.WithRev(int64(w.Last())+1)
	for r := range w.Client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), from) {
		for _, e := range r.Events {
			take(w.eventOfV3(e))
		}
	}
	if ctx.Err() == nil {
		w.fail("etcd's client has ended the watch after revision %d", w.Last())
	}
}

func (w *Watcher) eventOfV3(e *mvccpb.Event) history.Event {
	return history.Event{
		Index: uint64(e.Kv.ModRevision), Key: string(e.Kv.Key), Value: string(e.Kv.Value),
		Prev: uint64(e.PrevKv.GetModRevision()), PrevLost: w.Restarts && e.PrevKv == nil && e.Kv.Version != 1,
	}
}

// followStream opens a stream, then polls for what lies between the last event and the index at which
// the stream began, and then reads the stream. etcd's answer to stream=true with an old waitIndex
// leaves events out.
func (w *Watcher) followStream(ctx context.Context, s *session, take func(history.Event)) {
	r, err := s.send(ctx, http.MethodGet, w.target("stream", "true"), "")
	if err != nil {
		return
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return
	}
	began, err := strconv.ParseUint(r.Header.Get("X-Etcd-Index"), 10, 64)
	if err != nil {
		w.fail("a stream without an index: %w", err)
		return
	}
	if w.Last() < began && !w.poll(ctx, s, began, take) {
		return
	}
	known := w.Last() // a member that lags first tells what others have told
	for stream := json.NewDecoder(r.Body); ; {
		var e keys.Event
		if stream.Decode(&e) != nil {
			return
		}
		if e.Node == nil {
			w.fail("a stream at index %d continues with %+v", w.Last(), e)
			return
		}
		if e.Node.ModifiedIndex > known || w.Last() > known {
			take(eventOf(&e))
		}
	}
}

// poll asks event by event until the member is silent or breaks off. If until is not 0, it also ends
// when it has everything up to that index, and then reports true.
func (w *Watcher) poll(ctx context.Context, s *session, until uint64, take func(history.Event)) bool {
	for until == 0 || w.Last() < until {
		a, err := s.ask(ctx, http.MethodGet, w.target("waitIndex", fmt.Sprint(w.Last()+1)), "")
		switch {
		case err == nil && a.ErrorCode == codeCleared:
			w.fail("the history does not reach back to %d: %s", w.Last()+1, a.Cause)
			return false
		case err != nil || a.Node == nil:
			return false
		case until > 0 && a.Node.ModifiedIndex > until:
			return true // the stream has it too
		case a.Node.ModifiedIndex <= w.Last():
			w.c.Tell(w.record, eventOf(&a.Event)) // for the checker; to ask again would repeat it
			w.fail("the answer to waitIndex=%d has index %d", w.Last()+1, a.Node.ModifiedIndex)
			return false
		}
		take(eventOf(&a.Event))
	}
	return true
}

func (w *Watcher) target(query ...string) string {
	return keys.Path(w.c.options.Dir, append(query, "wait", "true", "recursive", "true")...)
}

func eventOf(e *keys.Event) history.Event {
	event := history.Event{Index: e.Node.ModifiedIndex, Key: e.Node.Key, Value: e.Node.Value}
	if e.PrevNode != nil {
		event.Prev = e.PrevNode.ModifiedIndex
	}
	return event
}
