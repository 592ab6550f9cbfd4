package v3db

import (
	"context"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/storage/backend"

	"pando/internal/wait"
)

// A member compacts the history before it refuses a write for lack of memory or quota. It does so
// early, so that no write has to wait (DropHistory), and again when a write does not fit (MakeRoom).
// Any member may be the one that is short of room, so each member proposes its own compactions.

const (
	// crowded is the fullness from which the history is compacted early.
	crowded = 3.0 / 4
	// regrowth is how much the fullness has to grow between two early compactions. Without this
	// rule, keys that stay would cause one compaction after the other.
	regrowth = 1.0 / 8
	// crowdedLook is the time between two checks of the fullness, and roomLook between two attempts of
	// a write that waits for a compaction.
	crowdedLook = time.Second
	roomLook    = 10 * time.Millisecond
	// futilePause is how long a member keeps the history after the loss of all of it did not help.
	futilePause = time.Minute
)

// compactor is the state of the compactions that make room.
type compactor struct {
	life    context.Context
	compact func(revision int64) bool
	emptied atomic.Pointer[emptying] // nil once there is room for a put

	turn    chan struct{} // holds a token while a goroutine compacts, and guards the fields below
	settled int64         // the last compaction whose effect the file's size shows
	gaveUp  time.Time     // when a write last stopped waiting for a compaction
}

func newCompactor(life context.Context, compact func(revision int64) bool) *compactor {
	return &compactor{life: life, compact: compact, turn: make(chan struct{}, 1)}
}

// emptying is a compaction of the whole history.
type emptying struct {
	at   time.Time
	puts int64 // see indexMemory
}

// DropHistory lets the member compact whenever it needs room, until ctx ends. compact puts a
// compaction into the log, and reports whether the compaction has begun. The database has to be open.
func (p *Space) DropHistory(ctx context.Context, compact func(revision int64) bool) {
	c := newCompactor(ctx, compact)
	p.compactor.Store(c)
	trend := trend{least: p.fullness()}
	for wait.Beat(ctx, crowdedLook) {
		p.freeLingering(c)
		fullness := p.fullness()
		early := trend.isDue(fullness, p.index.Load().finished.Load())
		switch {
		case fullness <= crowded:
			p.foundRoom()
		case p.disk.Paused() != nil: // mvcc may wait for the disk
		case early:
			p.compactEarly(c)
		case p.historyStopsPuts():
			// A member without room fails its health check, so it may get no write that would make room.
			p.MakeRoom(p.historyStopsPuts)
		}
	}
}

// freeLingering compacts the older half of the history if the last compaction has ended at a large
// deletion, and new keys would soon get the room that the deleted keys still take. One more revision
// would do, but after many deletions a slower member could not keep up with a compaction for each.
func (p *Space) freeLingering(c *compactor) {
	lingering := p.index.Load().lingering.Load()
	if lingering <= p.account.Memory()/32 {
		return
	}
	used, bound := p.account.Usage()
	if float64(used+lingering) <= crowded*float64(bound) || p.disk.Paused() != nil || p.compacting() {
		return
	}
	if first, latest := p.keys().FirstRev(), p.keys().Rev(); first < latest {
		c.compact(middle(first, latest))
	}
}

func (p *Space) historyStopsPuts() bool {
	missing := p.lackForPuts()
	if missing.why == "" {
		p.foundRoom()
	}
	return missing.history
}

// fullness is the used part of the memory or of the quota, whichever is greater.
func (p *Space) fullness() float64 {
	used, bound := p.account.Usage()
	fullness := float64(used) / float64(bound)
	if p.quota > 0 {
		return max(fullness, float64(p.file.Size())/float64(p.quota))
	}
	return fullness
}

// trend follows the fullness from one compaction to the next.
type trend struct {
	compacted int64   // the revision of the last compaction, whoever has asked for it
	least     float64 // the lowest fullness since then
}

// isDue reports whether an early compaction is due.
func (t *trend) isDue(fullness float64, compacted int64) bool {
	if compacted != t.compacted || fullness < t.least {
		*t = trend{compacted, fullness}
	}
	return fullness > crowded && fullness >= t.least+regrowth
}

func (p *Space) compactEarly(c *compactor) {
	if !wait.Send(c.life, c.turn, struct{}{}) {
		return
	}
	defer func() { <-c.turn }()
	if first, latest := p.history(); first < latest && !p.compacting() {
		c.compact(middle(first, latest))
	}
}

// history returns the revisions between which a compaction would free something.
func (p *Space) history() (first, latest int64) {
	if p.index.Load().history.Load() == 0 {
		return 0, 0
	}
	return max(p.keys().FirstRev(), FirstRevision), p.keys().Rev()
}

func middle(first, latest int64) int64 { return latest - (latest-first)/2 }

// compacting reports whether a compaction is still removing records.
func (p *Space) compacting() bool { return p.keys().FirstRev() > p.index.Load().finished.Load() }

// awaitQueuedCompaction delays an entry until the latest compaction begins, because the proposer has waited
// only for its own. A deletion waits if the account is overdrawn. A bulk write waits if the process is over
// its limit, because the account omits gaps in the heap. Two delays in a row can time out later writes.
func (p *Space) awaitQueuedCompaction(need cost, stop <-chan struct{}) {
	overLimit := (need.index > usualIndex || need.work > usualEnd) && p.account.OverLimit()
	overdrawn := func() bool { return need.work > 0 && p.account.Overdrawn(p.lastMemory()) }
	end := time.Now().Add(p.patience / 2)
	for (overLimit || overdrawn()) && p.keys().FirstRev() > p.index.Load().begun.Load() {
		if wait.Closed(stop) || time.Now().After(end) {
			return
		}
		time.Sleep(roomLook)
	}
}

// MakeRoom compacts the older half of the history and then the rest, until short returns false. It
// gives up after the time that a request may take, and a call soon afterwards compacts the rest. It
// does nothing unless DropHistory runs.
func (p *Space) MakeRoom(short func() bool) {
	c := p.compactor.Load()
	if c == nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.life, p.patience)
	defer cancel()
	if !wait.Send(ctx, c.turn, struct{}{}) {
		return
	}
	defer func() { <-c.turn }()
	if !p.staysShort(ctx, c, short) || p.isFutile(c) {
		return
	}
	first, latest := p.history()
	halfFailed := time.Since(c.gaveUp) < 2*p.patience // this call may have waited as long again
	if half := middle(first, latest); half < latest && !halfFailed {
		if !c.compact(half) || !p.staysShort(ctx, c, short) {
			return
		}
	}
	if first < latest && c.compact(latest) {
		c.emptied.Store(&emptying{time.Now(), p.index.Load().puts.Load()})
		p.staysShort(ctx, c, short)
	}
}

// staysShort reports whether room is still short after the compaction that is under way. It returns
// false as soon as there is room, or ctx has ended.
func (p *Space) staysShort(ctx context.Context, c *compactor, short func() bool) bool {
	for p.compacting() {
		if !short() {
			return false
		}
		if !wait.Sleep(ctx, roomLook) {
			c.gaveUp = time.Now()
			return false
		}
	}
	if finished := p.index.Load().finished.Load(); finished != c.settled {
		c.settled = finished
		p.file.withFile(func(b backend.Backend) { p.disk.unsaved.settle(b, func() bool { return false }) })
	}
	return short()
}

// isFutile reports whether other members go on putting keys that this member has no room for. That
// must not cost the cluster its history again and again.
func (p *Space) isFutile(c *compactor) bool {
	last := c.emptied.Load()
	return last != nil && last.puts != p.index.Load().puts.Load() && time.Since(last.at) < futilePause
}

// foundRoom is called when a put would fit.
func (p *Space) foundRoom() {
	if c := p.compactor.Load(); c != nil && c.emptied.Load() != nil {
		c.emptied.Store(nil)
	}
}
