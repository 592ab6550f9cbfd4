package audit

import (
	"context"
	"errors"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/host/fsys"
	"pando/internal/security/traffic"
	"pando/internal/wait"
)

const (
	// flushPause is the least time between two writes of blocks that are not full. The first record
	// after a quiet time is written at once.
	flushPause = 100 * time.Millisecond
	// maxBlock is the size from which on a block is full.
	maxBlock = 32 << 10
	// closePatience is how long Close waits for a disk or a reader that is stuck.
	closePatience = 2 * time.Second
	// renewalPause is the least time between two records of the same renewal.
	renewalPause = time.Minute
	renewalSlots = 4096
)

// The tracks. Only that of changes has to cover the log without a gap.
const (
	changes = iota
	management
	refusals
	renewals
	tracks
)

// layout gives each track its name, its sixteenths of Options.Size, and the bytes of its queue.
var layout = [tracks]struct {
	name         string
	share, queue int
}{
	changes:    {"changes", 13, 8 << 20},
	management: {"management", 1, 256 << 10},
	refusals:   {"refusals", 1, 256 << 10},
	renewals:   {"renewals", 1, 256 << 10},
}

// Options configure a Log.
type Options struct {
	FS     fsys.FS
	Dir    string // of the files; it is made in an existing directory when the first one is written
	Size   int64  // bounds the files together, in bytes; 0: there are none
	Stream string // the file of --audit-log, "stdout" or "stderr"; "": none
	Member string // this member's name
	Now    func() time.Time
	Logger *zap.Logger
}

// Log takes the records of one member. A nil Log is one that is off: its callers may use Expect,
// ExpectMember, Refused, Dropped, Start and Close.
type Log struct {
	o       Options
	callers callers
	stream  *stream // nil without Options.Stream
	applied atomic.Uint64
	started uint64 // the end of the log when the process began

	mu     sync.Mutex // guards the tracks, but for their files, and the stream's queue
	tracks [tracks]track
	floods floods

	seed    maphash.Seed
	renewed [renewalSlots]renewal // the apply goroutine's

	added, sealed chan struct{}   // capacity 1: an open block has a record; a queue has a block
	paced         chan struct{}   // pace closes it
	life          context.Context // ends at Close
	stop          context.CancelFunc
	running       sync.WaitGroup
	warnings      rate.Sometimes
}

// track collects one kind of records into blocks.
type track struct {
	files    *files // nil if Options.Size is 0
	maxBlock int
	open     span    // of the block that is being filled; To is its last record
	records  []byte  // of that block
	queue    []block // full ones, until they are written
	queued   int     // their size
	dropped  uint64  // records that did not fit into the queue, or could not be written
	overflow bool    // a block did not fit, and the writer has yet to report that
}

type renewal struct {
	hash uint64
	time int64
}

// New returns a Log, or nil if the options ask for none. It opens the stream, and nothing else.
func New(o Options) (l *Log, err error) {
	if o.Size == 0 && o.Stream == "" {
		return nil, nil
	}
	l = &Log{
		o: o, seed: maphash.MakeSeed(), warnings: rate.Sometimes{Interval: time.Minute},
		added: make(chan struct{}, 1), sealed: make(chan struct{}, 1), paced: make(chan struct{}),
	}
	l.life, l.stop = context.WithCancel(context.Background())
	for i := range l.tracks {
		ln := &l.tracks[i]
		ln.maxBlock = maxBlock
		if o.Size > 0 {
			ln.files = newFiles(o.FS, o.Dir, layout[i].name, o.Size/16*int64(layout[i].share))
			ln.maxBlock = min(maxBlock, int(ln.files.maxFile/4))
		}
	}
	if o.Stream != "" {
		l.stream, err = newStream(o.Stream, o.Member, &l.mu, o.Logger)
	}
	return l, err
}

// Begin comes before the first record. last is the end of the log, 0 in a new data directory.
func (l *Log) Begin(last uint64) {
	l.started = last
	l.Missed(0)
}

// Start begins to write what is recorded. It comes after Begin and before any query.
func (l *Log) Start(member uint64) {
	if l == nil {
		return
	}
	for i := range l.tracks {
		if f := l.tracks[i].files; f != nil {
			l.warn(f.find(l.started))
		}
	}
	if l.stream != nil {
		l.stream.start(member)
	}
	l.running.Go(l.pace)
	l.running.Go(l.write)
}

// Close writes what is left and makes the files durable. It gives up on a disk that does not answer.
func (l *Log) Close() {
	if l == nil {
		return
	}
	l.stop()
	if !wait.AtMost(closePatience, l.running.Wait) {
		l.o.Logger.Warn("the last audit records are not on the disk, which does not answer")
	}
	if l.stream != nil {
		l.stream.close()
	}
}

// Dropped returns how many records the files, and how many lines the stream, have lost since the
// start because they were full or too slow. Records that give way to newer ones are not counted.
func (l *Log) Dropped() (files, stream uint64) {
	if l == nil {
		return 0, 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.tracks {
		files += l.tracks[i].dropped
	}
	if l.stream != nil {
		stream = l.stream.dropped
	}
	return files, stream
}

// Now is the time for a record.
func (l *Log) Now() int64 { return l.o.Now().UnixNano() }

// Add takes the next record of the entry that is being applied. It keeps none of its strings. Only the
// apply goroutine calls it.
func (l *Log) Add(r *Record) {
	track := management
	switch {
	case r.is(Renewal):
		track = renewals
	case r.is(KeyV2 | KeyV3):
		track = changes
	}
	l.mu.Lock()
	l.add(track, r)
	l.mu.Unlock()
}

// Repeats reports whether a client has renewed a key with a similar TTL a moment ago, so that this
// renewal need not be recorded. A TTL that is halved or doubled never counts as similar. Only the
// apply goroutine calls it.
func (l *Log) Repeats(key string, ttl int64, client *traffic.Client, now int64) bool {
	hash := maphash.String(l.seed, key) ^ maphash.Comparable(l.seed, client) + uint64(bits.Len64(uint64(ttl)))
	last := &l.renewed[hash%renewalSlots]
	if last.hash == hash && time.Duration(now-last.time).Abs() < renewalPause {
		return true
	}
	*last = renewal{hash, now}
	return false
}

// Applied says that all records up to an entry have been added. Only the apply goroutine calls it.
func (l *Log) Applied(entry uint64) { l.applied.Store(entry) }

// Missed says that changes up to an entry may have no record. Only the apply goroutine calls it.
func (l *Log) Missed(entry uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ln := &l.tracks[changes]
	if len(ln.records) > 0 {
		l.seal(changes, l.covered())
	}
	ln.open.From, ln.open.To = endOf(entry), endOf(entry)
	if entry > l.started || ln.open.Began == 0 { // a replay needs the clock only once
		ln.open.Began = l.Now()
	}
}

// add appends a record to the open block of a track. The caller holds the mutex.
func (l *Log) add(track int, r *Record) {
	ln := &l.tracks[track]
	if len(ln.records) == 0 {
		if track != changes {
			ln.open.From = r.previous()
		}
		wait.Signal(l.added)
	}
	ln.records = r.appendTo(ln.records)
	ln.open.To, ln.open.Ended = r.Position, max(ln.open.Ended, r.Time)
	if len(ln.records) >= ln.maxBlock {
		l.seal(track, r.Position)
	}
}

// covered is how far the track of changes is complete. The caller holds the mutex.
func (l *Log) covered() Position { return later(l.tracks[changes].open.To, endOf(l.applied.Load())) }

// end is where the open block of a track ends if it is sealed now. The caller holds the mutex.
func (l *Log) end(track int) Position {
	if track == changes {
		return l.covered()
	}
	return l.tracks[track].open.To
}

// openBlock returns a copy of the block that is being filled, as if it ended at a position.
func (ln *track) openBlock(to Position) block {
	b := block{ln.open, string(ln.records)}
	b.To, b.Ended = to, max(b.Began, b.Ended)
	return b
}

// seal queues the open block of a track, and begins the next. The caller holds the mutex.
func (l *Log) seal(track int, to Position) {
	ln := &l.tracks[track]
	b := ln.openBlock(to)
	ln.open, ln.records = span{From: to, To: to, Began: b.Ended}, ln.records[:0]
	if l.stream != nil {
		l.stream.offer(track, b)
	}
	switch {
	case ln.files == nil:
	case ln.queued+b.size() > layout[track].queue:
		ln.dropped, ln.overflow = ln.dropped+b.count(nil), true
	default:
		ln.queue = append(ln.queue, b)
		ln.queued += b.size()
		wait.Signal(l.sealed)
	}
}

// pace seals the blocks that are not full, until Close. It is apart from write, so that a disk which
// hangs does not starve the stream.
func (l *Log) pace() {
	defer close(l.paced)
	defer l.sealAll(true)
	for l.life.Err() == nil && wait.For(l.life, l.added) {
		l.sealAll(false)
		wait.Sleep(l.life, flushPause)
	}
}

// sealAll seals the blocks that have records. The last block of changes also says how far the log is
// covered where it has none.
func (l *Log) sealAll(last bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last {
		l.recordFloods()
	}
	for i := range l.tracks {
		ln := &l.tracks[i]
		if last && i == changes && ln.open.From.before(l.covered()) {
			ln.open.Ended = max(ln.open.Ended, l.Now())
		} else if len(ln.records) == 0 {
			continue
		}
		l.seal(i, l.end(i))
	}
}

// write empties the queues until pace has ended, and then syncs the files.
func (l *Log) write() {
	for more := true; more; l.flush() {
		select {
		case <-l.sealed:
		case <-l.paced:
			more = false
		}
	}
	for i := range l.tracks {
		if f := l.tracks[i].files; f != nil {
			l.warn(f.close())
		}
	}
}

var errOverflow = errors.New("the disk is too slow")

// flush writes the queued blocks. A block stays in its queue until it is in a file, so that a query
// finds it in one of the two.
func (l *Log) flush() {
	var queues [tracks][]block
	l.mu.Lock()
	for i := range l.tracks {
		queues[i] = l.tracks[i].queue
	}
	l.mu.Unlock()
	for i, queue := range queues {
		if len(queue) == 0 {
			continue
		}
		ln := &l.tracks[i]
		unwritten, err := ln.files.append(queue)
		var lost uint64
		for _, b := range unwritten {
			lost += b.count(nil)
		}
		l.mu.Lock()
		for _, b := range queue {
			ln.queued -= b.size()
		}
		ln.queue, ln.dropped = slices.Clone(ln.queue[len(queue):]), ln.dropped+lost
		if err == nil && ln.overflow {
			err, ln.overflow = errOverflow, false
		}
		l.mu.Unlock()
		l.warn(err)
	}
}

func (l *Log) warn(err error) {
	if err != nil {
		l.warnings.Do(func() {
			l.o.Logger.Warn("cannot keep audit records: writes go on, and `pando history` shows the gap", zap.Error(err))
		})
	}
}
