// Package fork keeps a leader from replacing entries that are committed on this member. A leader can
// lack them only if disks were rolled back, and then this member may have the only copy.
//
// Package raft finds the forks that a message shows. But a snapshot does not say which entries it
// stands for, and both sides may have used the same term. So a member sends the fingerprint of its
// last committed entry to the leader, which looks that up in its log files.
//
// Only a different committed entry counts. The member goes on if the leader runs another program,
// does not answer, or no longer has that part of its log. But then it copies its data before a
// snapshot replaces it, and refuses the snapshot until it has that copy.
//
// # Files
//
//	fork.go    comparing the logs
//	copies.go  the copies, and which of them stay
package fork

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/fsys"
	"pando/internal/cluster/peer"
	"pando/internal/host/datadir"
	"pando/internal/host/room"
	"pando/internal/host/wait"
	"pando/internal/v3db"
	"pando/raft/wal"
)

var route = peer.Route[wal.Fingerprint, answer]{Path: "/pando/fork"}

// answer has no fingerprint, which would tell a stranger about a value.
type answer struct {
	Index   uint64 // of the last committed entry, up to the one in the question; 0 if none is left
	Differs bool
}

const (
	// snapshotPatience is how long a snapshot waits for the answer.
	snapshotPatience = 10 * time.Second
	// refusalPause slows down etcd, which prepares another snapshot at its next heartbeat.
	refusalPause = 3 * time.Second
	// waiverName has the last applied index, so the file permits the loss of one state only.
	waiverName = datadir.ReplacedPrefix + "%016x.skip"
)

var errNoCopy = errors.New("the member cannot keep a copy of the data that the snapshot would replace")

// Options are what a Guard needs.
type Options struct {
	FS       fsys.FS
	Database *v3db.Database
	DataDir  string
	WALDir   string
	Peers    peer.Network
	Patience time.Duration // how long the first append waits for the answer
	Stop     func(error)   // ends the member
	Log      *zap.Logger
}

// Guard compares the log with the leader's. Any goroutine may call its methods.
type Guard struct {
	o         Options
	life      context.Context
	copies    copies
	copying   sync.Mutex
	first     sync.Once
	forked    atomic.Pointer[error]
	answering sync.Mutex // one reader at a time
}

// New returns a Guard, which answers the other members. It gives up copying when life ends.
func New(life context.Context, o Options) *Guard {
	g := &Guard{o: o, life: life, copies: copies{o.FS, o.DataDir, o.WALDir, o.Database, room.Free}}
	_ = o.FS.RemoveAll(g.copies.staging()) // a crash may have left it
	route.Handle(o.Peers, g.answer)
	return g
}

// MayAppend returns an error if the logs have forked. Only the first call compares them.
func (g *Guard) MayAppend(ctx context.Context, leader uint64) error {
	g.first.Do(func() { g.compare(ctx, leader, g.o.Patience) })
	return g.verdict()
}

// MayInstall compares the logs before a snapshot, and returns an error if they have forked. If that
// stays open for an applied entry, it copies the member's data, or returns an error.
// No other snapshot may be installed meanwhile.
func (g *Guard) MayInstall(ctx context.Context, m *raftpb.Message, applied uint64) error {
	agreed := g.compare(ctx, m.GetFrom(), snapshotPatience)
	if err := g.verdict(); err != nil || agreed >= applied || m.GetSnapshot().GetMetadata().GetIndex() <= applied {
		return err
	}
	err := g.keepCopy(applied, m.GetTerm())
	if errors.Is(err, errNoCopy) {
		wait.Sleep(ctx, refusalPause)
	}
	return err
}

// keepCopy returns nil once the member's data is copied, or if the operator has waived that.
func (g *Guard) keepCopy(applied, term uint64) error {
	const replacing = "the leader's snapshot will replace this member's data, and their logs cannot be compared. "
	waiver := g.copies.member(fmt.Sprintf(waiverName, applied))
	if _, err := g.o.FS.Stat(waiver); err == nil {
		g.o.Log.Warn(replacing+"The copy is skipped on request", zap.String("file", waiver))
		return nil
	}
	g.copying.Lock()
	defer g.copying.Unlock()
	// The copy outlasts a sender that gives up, or else no attempt might ever complete a large one.
	dir, err := g.copies.add(g.life, applied, term)
	if errors.Is(err, fs.ErrNotExist) { // a file was purged meanwhile
		dir, err = g.copies.add(g.life, applied, term)
	}
	if err == nil {
		g.o.Log.Info(replacing+"A copy is kept, in case other members' disks were rolled back", zap.String("copy", dir))
	} else if g.life.Err() == nil {
		g.o.Log.Error(replacing+"No copy can be kept, so the member waits. Make room on its disk. "+
			"Or copy its data directory and any --wal-dir to another disk, and then create the empty file "+waiver, zap.Error(err))
		return errNoCopy
	}
	return g.life.Err()
}

func (g *Guard) verdict() error {
	if err := g.forked.Load(); err != nil {
		return *err
	}
	return nil
}

// compare returns the index up to which the logs are known to agree.
func (g *Guard) compare(ctx context.Context, leader uint64, patience time.Duration) uint64 {
	theirs := answer{Index: math.MaxUint64}
	for range 2 { // the leader's log may be the shorter one
		ours, err := wal.LastCommitted(g.o.FS, g.o.WALDir, theirs.Index)
		if err != nil || ours.Index == 0 {
			break
		}
		if theirs, err = route.Call(ctx, g.o.Peers, leader, patience, ours); err == nil && theirs.Differs {
			err = datadir.Forked(leader, ours.Index, ours.Term)
			g.forked.Store(&err)
			g.o.Stop(err)
		}
		if err != nil || theirs.Index == 0 {
			break
		}
		if theirs.Index == ours.Index {
			return ours.Index
		}
	}
	return 0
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
