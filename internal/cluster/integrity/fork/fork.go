// Package fork keeps a leader from replacing entries that are committed on this member. A leader can
// lack them only if disks were rolled back, and then this member may have the only copy.
//
// Package raft finds the forks that a message shows. But a snapshot does not say which entries it
// stands for, and both sides may have used the same term. So a member sends the fingerprint of its
// last committed entry to the leader, which looks that up in its log files.
//
// Only a different committed entry counts. The member goes on if the leader runs another program,
// does not answer, or no longer has that part of its log. But then it sets its data aside before
// a snapshot replaces it. Nothing waits for room for such a copy, and copies give way to the member.
//
// # Files
//
//	fork.go    comparing the logs
//	copies.go  the copies, and which of them stay
package fork

import (
	"context"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/diskspace"
	"pando/internal/host/fsys"
	"pando/internal/network/peer"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/raft"
	"pando/raft/wal"
)

var route = peer.Route[wal.Fingerprint, answer]{Path: "/pando/fork"}

// answer has no fingerprint, which would tell a stranger about a value.
type answer struct {
	Index   uint64 // of the last committed entry, up to the one in the question; 0 if none is left
	Differs bool
}

// snapshotPatience is how long a snapshot waits for an answer. etcd gives up sending one that is
// not read for five seconds.
const snapshotPatience = 3 * time.Second

// Options are what a Detector needs.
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

// Detector compares the log with the leader's. Any goroutine may call its methods.
type Detector struct {
	o         Options
	copies    *copies
	added     chan struct{} // capacity 1, never closed: there is a new copy
	asked     atomic.Bool   // MayAppend has been called
	compared  chan struct{} // its first call closes it
	agreed    atomic.Uint64 // up to here the log is known to be that of the last snapshot's sender
	forked    atomic.Pointer[error]
	answering sync.Mutex // one reader at a time
}

// New returns a Detector, which answers the other members. The member has opened its files, and is not
// connected yet.
func New(o Options) *Detector {
	d := &Detector{o: o, added: make(chan struct{}, 1), compared: make(chan struct{}), copies: &copies{
		disk: o.FS, dataDir: o.DataDir, walDir: o.WALDir, database: o.Database,
		free: diskspace.Free, link: os.Link,
	}}
	d.copies.removeUnfinished()
	route.Handle(o.Peers, d.answer)
	return d
}

// MayAppend returns an error if the logs have forked. Only the first call compares them.
func (d *Detector) MayAppend(ctx context.Context, leader uint64) error {
	if !d.asked.Swap(true) {
		d.compare(ctx, leader, d.o.Patience)
		close(d.compared)
	}
	<-d.compared // unlike a sync.Once, this lets the clock of testing/synctest run
	return d.verdict()
}

// MayInstall compares the logs before a snapshot is received, and returns an error if they have forked.
func (d *Detector) MayInstall(ctx context.Context, leader uint64) error {
	d.agreed.Store(d.compare(ctx, leader, snapshotPatience))
	return d.verdict()
}

// SetAside implements raft.Config.Replacing. It keeps a copy of the member's data, unless MayInstall
// has found all applied entries in the leader's log.
func (d *Detector) SetAside(applied, term uint64) {
	if d.agreed.Load() >= applied {
		return
	}
	const replacing = "the leader's snapshot will replace this member's data, and their logs cannot be compared. "
	dir, err := d.copies.add(applied, term)
	if err != nil {
		d.o.Log.Warn(replacing+"No copy can be kept. "+whenNeeded, zap.Error(err))
		return
	}
	d.o.Log.Info(replacing+"A copy is kept. "+whenNeeded, zap.String("copy", dir))
	wait.Signal(d.added)
}

const whenNeeded = "A copy is needed only if other members' disks were rolled back"

// Received is told how a snapshot has ended. If it did not fit, a copy makes room for the next attempt.
func (d *Detector) Received(outcome error) {
	if fsys.NoRoom(outcome) {
		d.dropOldest()
	}
}

// Run removes copies whose room the member needs, until ctx ends. It sleeps while there are none.
func (d *Detector) Run(ctx context.Context) {
	for len(d.copies.list()) > 0 || wait.For(ctx, d.added) {
		if !wait.Beat(ctx, diskspace.LookEvery) {
			return
		}
		if d.copies.crowded() {
			d.dropOldest() // only one, because a file system may free the blocks a little later
		}
	}
}

func (d *Detector) dropOldest() {
	all := d.copies.list()
	if len(all) == 0 {
		return
	}
	err := d.copies.remove(all[0].dir)
	d.o.Log.Warn("the disk is short of room, so a copy of replaced data is removed. "+whenNeeded,
		zap.String("copy", all[0].dir), zap.Error(err))
}

func (d *Detector) verdict() error {
	if err := d.forked.Load(); err != nil {
		return *err
	}
	return nil
}

// compare returns the index up to which the logs are known to agree.
func (d *Detector) compare(ctx context.Context, leader uint64, patience time.Duration) uint64 {
	theirs := answer{Index: math.MaxUint64}
	for range 2 { // the leader's log may be the shorter one
		ours, err := wal.LastCommitted(d.o.FS, d.o.WALDir, theirs.Index)
		if err != nil || ours.Index == 0 {
			break
		}
		theirs, err = route.Call(ctx, d.o.Peers, leader, patience, ours)
		if err == nil && theirs.Differs {
			err = raft.Forked(leader, ours.Index, ours.Term)
			d.forked.Store(&err)
			d.o.Stop(err)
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

func (d *Detector) answer(ctx context.Context, theirs wal.Fingerprint) (answer, error) {
	d.answering.Lock()
	defer d.answering.Unlock()
	if err := ctx.Err(); err != nil {
		return answer{}, err
	}
	ours, err := wal.LastCommitted(d.o.FS, d.o.WALDir, theirs.Index)
	return answer{ours.Index, ours.Index == theirs.Index && ours != theirs}, err
}
