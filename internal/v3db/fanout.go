package v3db

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/internal/wait"
	"pando/store/share"
)

// Fanout bounds the memory of mvcc's events. Any goroutine may use it.
//
// mvcc copies each event for each watcher, all at once. It does so when a revision is committed, and
// when watchers catch up from the file. If the copies might not fit, the changes are withheld: mvcc
// does not see them, and takes its watchers past them. Each stream learns of that from its
// WithheldCursor, and reads the changes from the history, within the clients' budget. So no write
// depends on the watchers, and no write waits for a stream.
type Fanout struct {
	room         int64 // bytes for the copies
	rangeWatches atomic.Int64

	mu     sync.Mutex
	latest *Withheld // never nil
}

const (
	// copyMemory is the bytes of mvcc's copy of an event.
	copyMemory = 100
	// ShortQueue is how many responses with several events a stream may leave in mvcc's queue.
	ShortQueue = 16
	// mvcc lets at most catchUpWatches catch up at a time, each by at most catchUpRevisions.
	catchUpWatches   = 512
	catchUpRevisions = 1000
)

func newFanout(memoryBytes int64) *Fanout {
	start := &Withheld{shown: make(chan struct{}), followed: make(chan struct{})}
	close(start.shown)
	return &Fanout{room: memoryBytes / 16, latest: start}
}

// CountWatch counts a watch that mvcc begins to serve (sign is 1), or stops serving (-1). A watch of
// a single key has no end, and gets only one event of a revision.
func (f *Fanout) CountWatch(end []byte, sign int64) {
	if len(end) > 0 {
		f.rangeWatches.Add(sign)
	}
}

// unwatched is a change that no watch sees: mvcc sorts the empty key behind the end of all ranges.
var unwatched = &mvccpb.KeyValue{CreateRevision: 1}

// end ends a transaction, which hands its changes to the watchers unless they are too many.
func (f *Fanout) end(tx mvcc.TxnWrite) {
	changes := tx.Changes()
	if int64(len(changes)-1)*f.rangeWatches.Load()*ShortQueue*copyMemory > f.room {
		names := make([][]byte, len(changes))
		for i, kv := range changes {
			names[i], changes[i] = kv.Key, unwatched
		}
		committed := make(chan struct{})
		defer close(committed)
		f.withhold(&Withheld{First: tx.Rev() + 1, Last: tx.Rev() + 1, spans: spansOf(names), shown: committed})
	}
	tx.End()
}

// LongCatchUp is the number of records from which a catch-up is always withheld, because even their
// list might not fit.
func (f *Fanout) LongCatchUp() int64 { return f.room/(KeyOverhead+copyMemory) + 1 }

// catchUp reads the records from one revision up to another for so many watchers that lag. It withholds
// the records if they are too many. mvcc's lock is held, so no watch begins meanwhile.
func (f *Fanout) catchUp(tx backend.UnsafeReader, from, to []byte, watches int64) (changes, records [][]byte) {
	most := f.LongCatchUp()
	changes, records = tx.UnsafeRange(schema.Key, from, to, most)
	switch {
	case int64(len(changes)) >= most:
		f.withhold(&Withheld{First: revisionOf(from), Last: revisionOf(to) - 1, spans: []nameSpan{allNames}})
	case catchUpMemory(watches, changes, records) > f.room:
		names := make([][]byte, len(records))
		for i, record := range records {
			names[i] = recordField(record, keyField)
		}
		f.withhold(&Withheld{First: revisionOf(from), Last: revisionOf(to) - 1, spans: spansOf(names)})
	default:
		return changes, records
	}
	return nil, nil
}

// catchUpMemory is the most bytes that mvcc needs to hand records to so many watchers.
func catchUpMemory(watches int64, changes, records [][]byte) int64 {
	var size, revisions, further int64
	for i, change := range changes {
		size += int64(len(records[i]) + KeyOverhead)
		if i == 0 || revisionOf(change) != revisionOf(changes[i-1]) {
			revisions++
		} else {
			further++
		}
	}
	copies := min(watches, catchUpWatches) * (min(revisions, catchUpRevisions) + further)
	return size + copies*copyMemory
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

// Withheld is some revisions whose changes mvcc has not handed to all its watchers.
type Withheld struct {
	First, Last int64
	spans       []nameSpan // sorted

	shown    chan struct{} // closed once a new watch begins behind these and all earlier changes
	followed chan struct{} // closed when next is set
	next     *Withheld
}

// nameSpan has the least and the greatest of some names, each cut to spanNameBytes.
type nameSpan struct{ first, last string }

// A Withheld has at most maxSpans spans.
const (
	maxSpans      = 256
	spanNameBytes = 256
)

func cutName(name []byte) []byte { return name[:min(len(name), spanNameBytes)] }

var allNames = nameSpan{last: strings.Repeat("\xff", spanNameBytes)}

// spansOf sorts names, and divides them into spans.
func spansOf(names [][]byte) (spans []nameSpan) {
	slices.SortFunc(names, bytes.Compare)
	names = slices.CompactFunc(names, bytes.Equal)
	for part := range slices.Chunk(names, (len(names)-1)/maxSpans+1) {
		spans = append(spans, nameSpan{string(cutName(part[0])), string(cutName(part[len(part)-1]))})
	}
	return spans
}

// withhold tells the streams of changes. Those of a catch-up need no shown of their own, but they
// may have overtaken a commit that waits for mvcc's lock.
func (f *Fanout) withhold(w *Withheld) {
	w.followed = make(chan struct{})
	f.mu.Lock()
	defer f.mu.Unlock()
	w.shown = cmp.Or(w.shown, f.latest.shown)
	f.latest.next = w
	close(f.latest.followed)
	f.latest = w
}

// Concerns reports whether a watch of a range may have missed one of the changes.
func (w *Withheld) Concerns(key, end []byte) bool {
	from := cutName(key)
	i := sort.Search(len(w.spans), func(i int) bool { return w.spans[i].last >= string(from) })
	switch {
	case i == len(w.spans):
		return false
	case len(end) == 0:
		return w.spans[i].first <= string(key)
	}
	return string(end) == share.NoEnd || w.spans[i].first < string(end)
}

// WithheldCursor is how far a stream has followed the withheld changes. It keeps the later ones in
// memory, so its owner has to call Next whenever the cursor is Ready.
type WithheldCursor struct{ at *Withheld }

// Follow returns a cursor for the watches that begin after the call.
func (f *Fanout) Follow() WithheldCursor {
	f.mu.Lock()
	latest := f.latest
	f.mu.Unlock()
	<-latest.shown
	return WithheldCursor{latest}
}

// Ready is closed when Next has a result. That is before mvcc sends any response that passes over
// the withheld changes.
func (c *WithheldCursor) Ready() <-chan struct{} { return c.at.followed }

// Next returns the next withheld changes, or nil. No watch that begins afterwards is concerned.
func (c *WithheldCursor) Next() *Withheld {
	if !wait.Closed(c.at.followed) {
		return nil
	}
	c.at = c.at.next
	<-c.at.shown
	return c.at
}
