package v3

import (
	"cmp"
	"context"
	"slices"
	"time"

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
	outdated     int // how many responses in mvcc's queue are older than the newest watch from the past

	withheld *v3db.Withheld          // the next changes that mvcc will not see: see watchwithheld.go
	gaps     map[*watcher][]v3db.Gap // of running watches; no response has passed over them yet
	probeDue <-chan time.Time

	blocked   *time.Timer   // runs collect
	unblocked chan struct{} // ends collect; never closed
}

// update is a response of mvcc and its watch, which is nil if it concerns all.
type update struct {
	mvcc.WatchResponse
	watch *watcher

	gaps     []v3db.Gap // are sent first
	onlyGaps bool       // the response itself is not sent
	rewinds  int        // of the watch, when the response came
}

func newFeed(c *core, account *budget.Account) *feed {
	f := &feed{
		running: map[mvcc.WatchID]*watcher{}, hold: budget.Hold{Account: account},
		withheld: c.db.Fanout().Follow(), gaps: map[*watcher][]v3db.Gap{},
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
		f.core.db.Fanout().Unwatch(w.watched)
	}
	for r := range f.source.Chan() {
		mvcc.ReportEventReceived(len(r.Events))
	}
}

// start serves a watch from its revision on.
func (f *feed) start(w *watcher) error {
	if w.from == 0 {
		return f.handOver(w)
	}
	if w.from <= f.core.db.KV().Rev() {
		f.voidProgress()
	}
	if !f.historyTooLarge() {
		return f.handOver(w)
	}
	f.behind = append(f.behind, w)
	return nil
}

// historyTooLarge reports whether the history could take more than half of the clients' memory.
func (f *feed) historyTooLarge() bool {
	return f.core.db.Size() > f.core.options.Budget.Usage().Limit.Memory/2
}

// lags reports whether there are watches that mvcc does not know to be behind.
func (f *feed) lags() bool { return len(f.paused)+len(f.behind)+len(f.gaps) > 0 }

// historyDue is ready while a watch can be sent its next part of the history.
func (f *feed) historyDue() <-chan struct{} {
	if len(f.behind) == 0 || len(f.backlog) > 0 {
		return nil
	}
	return always
}

// handOver has mvcc serve a watch from its revision on.
func (f *feed) handOver(w *watcher) (err error) {
	w.watched = f.core.db.Fanout().Watch(w.key, w.end)
	w.inner, err = f.source.Watch(context.Background(), 0, w.key, v3db.RangeEnd(w.end), w.from, w.filters...)
	if err != nil {
		f.core.db.Fanout().Unwatch(w.watched)
		return err
	}
	f.running[w.inner], w.next = w, cmp.Or(w.from, w.next)
	return nil
}

func (f *feed) runs(w *watcher) bool { return f.running[w.inner] == w }

func (f *feed) stop(w *watcher) {
	if f.runs(w) {
		delete(f.running, w.inner)
		delete(f.gaps, w)
		f.core.db.Fanout().Unwatch(w.watched)
		_ = f.source.Cancel(w.inner) // it exists
	}
}

// dequeue lets a watch that does not run wait for nothing any more.
func (f *feed) dequeue(w *watcher) {
	same := func(other *watcher) bool { return other == w }
	f.paused, f.behind = slices.DeleteFunc(f.paused, same), slices.DeleteFunc(f.behind, same)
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
	outdated := f.outdated > 0
	if outdated {
		f.outdated--
	}
	if w := f.running[r.WatchID]; w != nil {
		return f.advance(w, r)
	}
	if r.WatchID != noWatcher {
		return update{}, false
	}
	if outdated {
		f.lostProgress = true
		return update{}, false
	}
	return update{WatchResponse: r}, f.mayTellProgress()
}

// voidProgress drops the queued reports on the progress of all watches. They are not true of a watch
// that now begins in the past.
func (f *feed) voidProgress() {
	f.outdated = len(f.source.Chan())
	kept := slices.DeleteFunc(f.backlog, func(u update) bool { return u.watch == nil })
	f.lostProgress = f.lostProgress || len(kept) < len(f.backlog)
	f.backlog = kept
}

// mayTellProgress reports whether mvcc's report on the progress of all watches is true.
func (f *feed) mayTellProgress() bool {
	f.lostProgress = f.lostProgress || f.lags()
	return !f.lags()
}

func (f *feed) pop() update {
	u := f.backlog[0]
	f.backlog[0] = update{}
	if f.backlog = f.backlog[1:]; len(f.backlog) == 0 {
		f.backlog = nil
	}
	size := v3db.EventBytes(u.Events)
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
		case <-f.probeDue:
			f.probe()
		case <-f.unblocked:
			return
		}
	}
}

// keep puts a response into the backlog, or pauses its watch. After one pause no events are added,
// so that the backlog comes to an end.
func (f *feed) keep(r mvcc.WatchResponse) {
	u, wanted := f.identify(r)
	size := v3db.EventBytes(u.Events)
	switch {
	case !wanted:
		return
	case len(u.gaps) > 0 && (len(f.paused) > 0 || len(f.backlog) > mvcc.ChanBufLen()+len(f.running)): // gaps are not charged
		f.pause(u.watch, u.gaps[0].From)
		return
	case size > 0 && (len(f.paused) > 0 || f.bytes+size > maxBacklog || !f.hold.TrySpare(size)):
		f.pause(u.watch, u.Events[0].Kv.ModRevision)
		if len(u.gaps) == 0 {
			return
		}
		u.Events, u.onlyGaps, size = nil, true, 0
	}
	f.backlog = append(f.backlog, u)
	f.bytes += size
}
