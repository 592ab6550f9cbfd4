// Package fork keeps a leader from replacing entries that are committed on this member. A leader can
// lack them only if disks were rolled back, and then this member may have the only copy.
//
// Package raft finds the forks that a message shows. But a snapshot does not say which entries it
// stands for, and both sides may have used the same term. So a member sends the fingerprint of its
// last committed entry to the leader, which looks that up in its log files.
//
// Only a different committed entry counts. The member goes on if the leader runs another program,
// does not answer, or no longer has that part of its log.
package fork

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/fsys"
	"pando/internal/cluster/peer"
	"pando/internal/host/datadir"
	"pando/raft/wal"
)

var route = peer.Route[wal.Fingerprint, answer]{Path: "/pando/fork"}

// answer has no fingerprint, which would tell a stranger about a value.
type answer struct {
	Index   uint64 // of the last committed entry, up to the one in the question; 0 if none is left
	Differs bool
}

// snapshotPatience is how long a snapshot waits for the answer.
const snapshotPatience = 10 * time.Second

// Options are what a Guard needs.
type Options struct {
	FS       fsys.FS
	WALDir   string
	Peers    peer.Network
	Patience time.Duration // how long the first append waits for the answer
	Stop     func(error)   // ends the member
	Log      *zap.Logger
}

// Guard compares the log with the leader's. Any goroutine may call its methods.
type Guard struct {
	o         Options
	first     sync.Once
	forked    atomic.Pointer[error]
	answering sync.Mutex // one reader at a time
}

// New returns a Guard, which answers the other members.
func New(o Options) *Guard {
	g := &Guard{o: o}
	route.Handle(o.Peers, g.answer)
	return g
}

// MayAppend returns an error if the logs have forked. Only the first call compares them.
func (g *Guard) MayAppend(ctx context.Context, leader uint64) error {
	g.first.Do(func() { g.compare(ctx, leader, g.o.Patience) })
	return g.verdict()
}

// MayInstall compares the logs before a snapshot, and returns an error if they have forked.
func (g *Guard) MayInstall(ctx context.Context, leader uint64) error {
	if !g.compare(ctx, leader, snapshotPatience) {
		g.o.Log.Info("the leader's snapshot will replace this member's data, and their logs cannot be compared. " +
			"No write is lost, unless other members' disks were rolled back")
	}
	return g.verdict()
}

func (g *Guard) verdict() error {
	if err := g.forked.Load(); err != nil {
		return *err
	}
	return nil
}

// compare returns false if it leaves open whether the logs agree.
func (g *Guard) compare(ctx context.Context, leader uint64, patience time.Duration) bool {
	theirs := answer{Index: math.MaxUint64}
	for range 2 { // the leader's log may be the shorter one
		ours, err := wal.LastCommitted(g.o.FS, g.o.WALDir, theirs.Index)
		if err != nil || ours.Index == 0 {
			return err == nil && theirs.Index == math.MaxUint64 // a new member has nothing to lose
		}
		if theirs, err = route.Call(ctx, g.o.Peers, leader, patience, ours); err == nil && theirs.Differs {
			err = datadir.Forked(leader, ours.Index, ours.Term)
			g.forked.Store(&err)
			g.o.Stop(err)
		}
		if err != nil || theirs.Index == 0 || theirs.Index == ours.Index {
			return theirs.Index == ours.Index
		}
	}
	return false
}

func (g *Guard) answer(ctx context.Context, theirs wal.Fingerprint) (answer, error) {
	g.answering.Lock()
	defer g.answering.Unlock()
	if err := ctx.Err(); err != nil {
		return answer{}, err
	}
	ours, err := wal.LastCommitted(g.o.FS, g.o.WALDir, theirs.Index)
	return answer{ours.Index, ours.Index == theirs.Index && ours != theirs}, err
}
