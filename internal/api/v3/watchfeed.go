package v3

import (
	"cmp"
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/internal/security/budget"
	"pando/internal/v3db"
)

const (
	// collectAfter is how long a send may block before the feed empties mvcc's queue.
	collectAfter = 100 * time.Millisecond
	// maxBacklog bounds the bytes of events that wait for the client of one stream.
	maxBacklog = 4 << 20
)

// feed stands between mvcc and the watches of one stream. mvcc queues 128 responses of any size
// for a stream, and one more for each watch. While the client does not read, the feed moves them
// into a backlog that is charged to the budget. A watch whose events do not fit is paused: it
// leaves mvcc, and later starts again at the first revision that it has missed.
//
// The stream's goroutine owns a feed, and lends it to collect during blocking.
type feed struct {
	source mvcc.WatchStream // nil while there is no database
	// A watch gets a new ID in mvcc at each start, so what was queued before a pause is ignored.
	running map[mvcc.WatchID]*watcher
	paused  []*watcher
	behind  []*watcher // they read the history themselves: see watchhistory.go
	backlog []update
	bytes   int64 // of the backlog
	hold    budget.Hold
	core    *core
	// lostProgress says that a report on the progress of all watches was dropped.
	lostProgress bool

	withheld v3db.WithheldCursor // see watchwithheld.go
	missing  map[*watcher]bool   // the running watches that have missed changes
	probeDue <-chan time.Time

	blocked   *time.Timer   // runs collect
	unblocked chan struct{} // ends collect; never closed
}

// update is a response of mvcc and its watch, which is nil if it concerns all.
type update struct {
	mvcc.WatchResponse
	watch *watcher
}

func newFeed(c *core, account *budget.Account) *feed {
	f := &feed{
		running: map[mvcc.WatchID]*watcher{}, hold: budget.Hold{Account: account},
		withheld: c.db.Fanout().Follow(), missing: map[*watcher]bool{},
		unblocked: make(chan struct{}), core: c,
	}
	f.blocked = time.AfterFunc(time.Hour, f.collect)
	f.blocked.Stop()
	return f
}

func (f *feed) close() {
	f.hold.Close()
	if f.source == nil {
		return
	}
	f.source.Close()
	for _, w := range f.running {
		f.core.db.Fanout().CountWatch(w.end, -1)
	}
	for r := range f.source.Chan() {
		mvcc.ReportEventReceived(len(r.Events))
	}
}

// start serves a watch from its revision on.
func (f *feed) start(w *watcher) error {
	readsItself := w.missed != 0 || (w.from != 0 && f.historyTooLarge(w.from))
	if !readsItself {
		return f.handOver(w)
	}
	w.missed = 0
	f.behind = append(f.behind, w)
	return nil
}

// historyTooLarge reports whether the history from a revision on could take more than half of the
// clients' memory, or would be withheld. In the latter case all other watches would read it too.
func (f *feed) historyTooLarge(from int64) bool {
	db := f.core.db
	if db.Revision()-from >= db.Fanout().LongCatchUp() {
		return true
	}
	return db.Size() > f.core.options.Budget.Usage().Limit.Memory/2
}

// lags reports whether there are watches that mvcc does not know to be behind.
func (f *feed) lags() bool { return len(f.paused)+len(f.behind)+len(f.missing) > 0 }

// historyDue is ready while a watch can be sent its next part of the history.
func (f *feed) historyDue() <-chan struct{} {
	if len(f.behind) == 0 || len(f.backlog) > 0 {
		return nil
	}
	return always
}

// handOver has mvcc serve a watch from its revision on.
func (f *feed) handOver(w *watcher) (err error) {
	end := v3db.RangeEnd(w.end)
	if w.inner, err = f.source.Watch(context.Background(), 0, w.key, end, w.from, w.filters...); err == nil {
		f.running[w.inner], w.next = w, cmp.Or(w.from, w.next)
		f.core.db.Fanout().CountWatch(w.end, 1)
	}
	return err
}

func (f *feed) runs(w *watcher) bool { return f.running[w.inner] == w }

func (f *feed) stop(w *watcher) {
	if f.runs(w) {
		delete(f.running, w.inner)
		delete(f.missing, w)
		f.core.db.Fanout().CountWatch(w.end, -1)
		_ = f.source.Cancel(w.inner) // it exists
	}
}

// pause stops a watch that has not been sent the events from a revision on.
func (f *feed) pause(w *watcher, from int64) {
	f.stop(w)
	w.from = from
	f.paused = append(f.paused, w)
}

// resume starts the paused watches again once the backlog has been sent.
func (f *feed) resume() error {
	if len(f.paused) == 0 || len(f.backlog) > 0 {
		return nil
	}
	f.drain() // a report of progress in there would skip the missed events
	for _, w := range f.paused {
		if w.cancelled {
			continue
		}
		if err := f.start(w); err != nil {
			return err
		}
	}
	f.paused = nil
	return nil
}

// drain empties mvcc's queue into the backlog.
func (f *feed) drain() {
	for range len(f.source.Chan()) {
		f.keep(<-f.source.Chan())
	}
}

// always is a channel that is always ready.
var always = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// next says where the next update comes from: from mvcc, for identify, or from pop.
func (f *feed) next() (fresh <-chan mvcc.WatchResponse, kept <-chan struct{}) {
	switch {
	case len(f.backlog) > 0:
		return nil, always
	case f.source != nil:
		return f.source.Chan(), nil
	}
	return nil, nil
}

// identify finds the watch of a response. It returns false if the response must not be sent.
func (f *feed) identify(r mvcc.WatchResponse) (update, bool) {
	mvcc.ReportEventReceived(len(r.Events))
	f.noteWithheld()
	if r.WatchID == noWatcher {
		f.lostProgress = f.lostProgress || f.lags()
		return update{r, nil}, !f.lags()
	}
	w := f.running[r.WatchID]
	return update{r, w}, w != nil && f.advance(w, r)
}

func (f *feed) pop() update {
	u := f.backlog[0]
	f.backlog[0] = update{}
	if f.backlog = f.backlog[1:]; len(f.backlog) == 0 {
		f.backlog = nil
	}
	size := eventBytes(u.Events)
	f.bytes -= size
	f.hold.Give(size)
	return u
}

// blocking calls wait, which must not use the feed, and collects what mvcc sends meanwhile.
func (f *feed) blocking(wait func() error) error {
	if f.source == nil {
		return wait()
	}
	f.blocked.Reset(collectAfter)
	err := wait()
	if !f.blocked.Stop() {
		f.unblocked <- struct{}{}
	}
	return err
}

func (f *feed) collect() {
	for {
		select {
		case r := <-f.source.Chan():
			f.keep(r)
		case <-f.withheld.Ready():
			f.noteWithheld()
		case <-f.unblocked:
			return
		}
	}
}

// keep puts a response into the backlog, or pauses its watch. After one pause no events are added,
// so that the backlog comes to an end.
func (f *feed) keep(r mvcc.WatchResponse) {
	u, wanted := f.identify(r)
	size := eventBytes(r.Events)
	switch {
	case !wanted:
	case size > 0 && (len(f.paused) > 0 || f.bytes+size > maxBacklog || !f.hold.TrySpare(size)):
		f.pause(u.watch, r.Events[0].Kv.ModRevision)
	default:
		f.backlog = append(f.backlog, u)
		f.bytes += size
	}
}

// eventBytes is about how much memory events take.
func eventBytes(events []*mvccpb.Event) (n int64) {
	for _, e := range events {
		n += v3db.KeyBytes(e.Kv) + v3db.KeyOverhead
	}
	return n
}
