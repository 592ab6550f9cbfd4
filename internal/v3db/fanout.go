package v3db

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/adt"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// Fanout bounds the memory of mvcc's events. Any goroutine may use it.
//
// mvcc copies each event for each of its watchers, all at once. It does so when a revision is
// committed, and when watchers catch up from the file. If the copies would not fit, the changes are
// withheld: mvcc does not see them, and takes its watchers past them. Fanout keeps one copy for all
// streams instead: see withheld.go. So no write depends on the watchers, or waits for a stream.
type Fanout struct {
	room         int64 // bytes for mvcc's copies, and again for the withheld events
	rangeWatches atomic.Int64

	// committing is held from the count of a commit's copies to its end, so that no watch begins between them.
	committing sync.RWMutex

	mu     sync.Mutex       // a catch-up takes it under mvcc's lock
	ranges adt.IntervalTree // of *WatchedRange
	coming *Withheld        // not yet ready
	kept   []keptEvents     // the oldest first
}

const (
	// copyMemory is the bytes of mvcc's copy of an event.
	copyMemory = 100
	// ShortQueue is how many responses a stream can always leave in mvcc's queue.
	ShortQueue = 16
	// mvcc lets at most catchUpWatches catch up at a time, each by at most catchUpRevisions.
	catchUpWatches   = 512
	catchUpRevisions = 1000
)

func newFanout(memoryBytes int64) *Fanout {
	return &Fanout{room: memoryBytes / 16, ranges: adt.NewIntervalTree(), coming: newWithheld()}
}

// WatchedRange is a key or a range of keys. All its watches share it.
type WatchedRange struct {
	keys    adt.Interval
	single  bool // one key, whose watches get only one event of a revision
	watches int64
}

// Watch has to be called before mvcc serves a watch, and Unwatch when that has ended.
func (f *Fanout) Watch(key, end []byte) *WatchedRange {
	r := &WatchedRange{keys: adt.NewBytesAffineInterval(key, RangeEnd(end)), single: len(end) == 0}
	if r.single {
		r.keys = adt.NewBytesAffinePoint(key)
	}
	f.committing.RLock()
	defer f.committing.RUnlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if known := f.ranges.Find(r.keys); known != nil {
		r = known.Val.(*WatchedRange)
	} else {
		f.ranges.Insert(r.keys, r)
	}
	f.count(r, 1)
	return r
}

// Unwatch undoes Watch.
func (f *Fanout) Unwatch(r *WatchedRange) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count(r, -1)
	if r.watches == 0 {
		f.ranges.Delete(r.keys)
	}
}

func (f *Fanout) count(r *WatchedRange, sign int64) {
	r.watches += sign
	if !r.single {
		f.rangeWatches.Add(sign)
	}
}

// MayQueue reports whether each watch could have a queue of so many responses in mvcc, each with so
// many events.
func (f *Fanout) MayQueue(responses, events int) bool {
	return f.fits(responses, int64(events-1)*f.rangeWatches.Load())
}

// fits reports whether there is room for the copies of so many revisions. The first event of a
// response is no such copy: it belongs to the memory of the watch.
func (f *Fanout) fits(revisions int, copies int64) bool {
	return int64(revisions)*copies*copyMemory <= f.room
}

// AwaitCommit returns when mvcc has ended each commit whose changes were withheld before the call.
func (f *Fanout) AwaitCommit() {
	f.committing.RLock()
	defer f.committing.RUnlock()
}

// end ends a transaction, which hands its changes to the watchers unless their copies are too many.
func (f *Fanout) end(tx mvcc.TxnWrite) {
	if changes := tx.Changes(); !f.MayQueue(ShortQueue, len(changes)) {
		f.committing.Lock()
		defer f.committing.Unlock()
		f.withholdIfWide(tx.Rev()+1, changes)
	}
	tx.End()
}

// unwatched is a change that no watch sees: mvcc sorts the empty key behind the end of all ranges.
var unwatched = &mvccpb.KeyValue{CreateRevision: 1}

// withholdIfWide counts the copies of a revision. If they are too many, it withholds the changes,
// and overwrites them.
func (f *Fanout) withholdIfWide(revision int64, changes []*mvccpb.KeyValue) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := newSurvey(f.ranges)
	var watched []*mvccpb.KeyValue
	for _, kv := range changes {
		if s.add(kv.Key, revision, typeOf(kv)) {
			watched = append(watched, kv)
		}
	}
	if f.fits(ShortQueue, s.copies-s.watches) {
		return
	}
	events := make([]*mvccpb.Event, len(watched))
	for i, kv := range watched {
		kv.ModRevision = revision // a deletion lacks it
		events[i] = &mvccpb.Event{Type: typeOf(kv), Kv: kv}
	}
	f.withhold(revision, s, events)
	for i := range changes {
		changes[i] = unwatched
	}
}

func typeOf(change *mvccpb.KeyValue) mvccpb.Event_EventType {
	if change.CreateRevision == 0 {
		return mvccpb.Event_DELETE
	}
	return mvccpb.Event_PUT
}

// listRevisions lists the records of whole revisions from first on, and says how far they reach.
type listRevisions func(first, last int64) (changes, records [][]byte, upTo int64)

// catchUp reads some revisions for so many watchers that lag, and returns the records that any watch
// covers. It withholds them if they or their copies are too many. mvcc's lock is held.
func (f *Fanout) catchUp(list listRevisions, first, last, lagging int64) (changes, records [][]byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := newSurvey(f.ranges)
	var size int64
	for first <= last {
		names, values, upTo := list(first, min(last, first+HistoryWindow-1))
		for i, change := range names {
			if !s.add(recordField(values[i], keyField), revisionOf(change), typeOfRecord(change)) {
				continue
			}
			size += int64(len(values[i]) + 2*KeyOverhead)
			if size <= f.room {
				changes, records = append(changes, change), append(records, values[i])
			}
		}
		first = upTo + 1
	}
	if size+min(s.copies, mostCopies(lagging, changes))*copyMemory <= f.room {
		return changes, records
	}
	var events []*mvccpb.Event
	if size <= f.room {
		for i, change := range changes {
			events = append(events, eventOf(change, records[i]))
		}
	}
	f.withhold(last, s, events)
	return nil, nil
}

// mostCopies is how many copies mvcc makes of some changes if each lagging watcher covers them all.
func mostCopies(lagging int64, changes [][]byte) int64 {
	var revisions, further int64
	for i, change := range changes {
		if i == 0 || revisionOf(change) != revisionOf(changes[i-1]) {
			revisions++
		} else {
			further++
		}
	}
	return min(lagging, catchUpWatches) * (min(revisions, catchUpRevisions) + further)
}

// survey finds the watched ranges that some changes touch. Its user holds Fanout.mu.
type survey struct {
	ranges  adt.IntervalTree
	touched map[*WatchedRange]*touch
	changes int   // that any range covers
	watches int64 // of the touched ranges
	copies  int64 // if each watch gets each of its changes
}

// touch says which changes of a survey lie in one range.
type touch struct {
	begin, end int      // they are among these changes
	first      int64    // the revision of the first change
	last       [2]int64 // the revision of the last change of each type, or 0
}

func newSurvey(ranges adt.IntervalTree) *survey {
	return &survey{ranges: ranges, touched: map[*WatchedRange]*touch{}}
}

// add notes the next change, and reports whether any range covers it.
func (s *survey) add(key []byte, revision int64, kind mvccpb.Event_EventType) (covered bool) {
	s.ranges.Visit(adt.NewBytesAffinePoint(key), func(found *adt.IntervalValue) bool {
		r := found.Val.(*WatchedRange)
		t := s.touched[r]
		if t == nil {
			t = &touch{begin: s.changes, first: revision}
			s.touched[r] = t
			s.watches += r.watches
		}
		t.end, t.last[kind] = s.changes+1, revision
		s.copies += r.watches
		covered = true
		return true
	})
	if covered {
		s.changes++
	}
	return covered
}

// slowWatchers is mvcc's gauge of the watchers that lag, which is all that mvcc tells of them. The
// registry hands the gauge to whoever registers the same name with the same help.
var slowWatchers = sync.OnceValue(func() prometheus.Gauge {
	same := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "etcd_debugging_mvcc_slow_watcher_total", Help: "Total number of unsynced slow watchers.",
	})
	if taken, ok := errors.AsType[prometheus.AlreadyRegisteredError](prometheus.Register(same)); ok {
		return taken.ExistingCollector.(prometheus.Gauge)
	}
	return same
})

func laggingWatches() int64 {
	var now dto.Metric
	_ = slowWatchers().Write(&now) // a gauge never fails
	return int64(now.GetGauge().GetValue())
}
