package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/wait"
	"pando/raft/wal"
)

// Status is what the node knows about itself and the cluster at one moment.
type Status struct {
	MemberID, ClusterID uint64
	Leader              uint64 // 0 if none is known
	Term                uint64
	Applied             uint64    // index of the last applied and published entry
	LeaderSince         time.Time // when Leader was last learned
	DiskFull            bool      // writes are refused because the log cannot grow
	Rules               int       // the rules in force at this member; it follows Node.Level a little later
	OutOfTouch          bool      // this member leads and has not heard a quorum for one election timeout
	Stalled             bool      // writes have waited for Config.RequestTimeout, and none got through
	DiskStuck           bool      // a write to the log has been running for several election timeouts
	DiskHung            time.Time // when this member last tried to hand over because its disk hung; zero if never
}

// Node is one running member. Its exported methods may be called from any goroutine.
type Node struct {
	cfg  Config
	log  *zap.Logger
	sm   StateMachine
	meta wal.Metadata
	ids  *IDs

	queue   queue
	waiters *waiters
	reads   readQueue
	wake    chan struct{} // capacity 1: has the loop's own goroutine run the loop

	transport Transport
	inbox     chan *raftpb.Message // from other members
	events    chan func(*loop)     // see onLoop

	receiving  sync.Mutex // held while a snapshot is received
	reports    reports
	oneMessage chan struct{} // capacity 1: held while a whole snapshot is in memory

	conf  atomic.Pointer[raftpb.ConfState] // as of the last publication
	rules atomic.Int32                     // likewise
	fence atomic.Uint64                    // see LastFence

	leaving atomic.Bool // its removal has been published: it stops soon

	status   atomic.Pointer[Status]
	replayed chan struct{} // closed by the loop, as ready is
	ready    chan struct{}
	stop     chan struct{} // closed by Close or by the first failure
	done     chan struct{} // closed when every goroutine has ended
	failure  atomic.Pointer[error]
	halt     sync.Once
	wg       sync.WaitGroup

	disk  *disk
	apply *applier
	snaps *snapshotter
	loop  *loop
}

// Start opens or creates the data directory, restores the newest snapshot into
// sm, and starts the goroutines. Errors of class recovery.ErrDataDir, wal.ErrDamaged and
// fsys.ErrLocked mean that the directory was refused as it is.
func Start(cfg Config, sm StateMachine) (*Node, error) {
	n, err := newNode(cfg, sm)
	if err != nil {
		return nil, err
	}
	n.loop.share()
	n.wg.Go(n.disk.run)
	n.wg.Go(n.snaps.run)
	n.wg.Go(n.apply.run)
	n.wg.Go(n.loop.serve)
	go n.finish()
	return n, nil
}

// newNode is Start without the goroutines.
func newNode(cfg Config, sm StateMachine) (*Node, error) {
	cfg.env = cmp.Or[environment](cfg.env, realEnvironment{})
	cfg.Observer = cmp.Or[Observer](cfg.Observer, noObserver{})
	cfg.Roster = cmp.Or[Roster](cfg.Roster, noRoster{})
	if cfg.Retire == nil {
		cfg.Retire = cfg.FS.Remove
	}
	st, err := open(cfg, sm)
	if err != nil {
		return nil, err
	}
	n := &Node{
		cfg: cfg, log: cfg.Logger, sm: sm, meta: st.Metadata,
		ids:     NewIDs(st.Metadata.NodeID, cfg.env.now()),
		waiters: newWaiters(min(maxWaiting, 2*cfg.memory())),
		wake:    make(chan struct{}, 1),

		transport: cmp.Or[Transport](cfg.Transport, noTransport{}),
		inbox:     make(chan *raftpb.Message, maxInbox),
		events:    make(chan func(*loop)),

		oneMessage: make(chan struct{}, 1),

		replayed: make(chan struct{}), ready: make(chan struct{}),
		stop: make(chan struct{}),
		done: make(chan struct{}),
	}
	n.status.Store(&Status{MemberID: st.Metadata.NodeID, ClusterID: st.Metadata.ClusterID, Applied: st.Snapshot.Meta.Index, Term: st.State.Term})
	n.conf.Store(st.Members)
	n.sm.MembersAre(st.Snapshot.Meta.Index, st.Snapshot.Meta.Term, st.Members)
	rules := rulesFor(st.Members, sm.Levels(), st.Metadata.NodeID)
	n.rules.Store(int32(rules))
	rn, err := newRawNode(cfg, st.Metadata.NodeID, st.storage, st.Snapshot.Meta.Index, rules)
	if err == nil && len(st.Initial) > 0 {
		err = rn.Bootstrap(st.peers())
	}
	if err != nil {
		st.WAL.Close()
		return nil, err
	}
	n.disk = newDisk(n, st.WAL, st.State)
	n.snaps = newSnapshotter(n, st)
	n.apply = newApplier(n, st)
	n.loop = newLoop(n, rn, st)
	return n, nil
}

// newRawNode makes the library's part of a member.
func newRawNode(cfg Config, id uint64, storage *logStorage, applied uint64, rules ruleSet) (*etcdraft.RawNode, error) {
	election := int(cfg.Election / cfg.Heartbeat)
	return etcdraft.NewRawNode(&etcdraft.Config{
		ID:            id,
		ElectionTick:  election,
		HeartbeatTick: 1,
		Storage:       storage, Applied: applied,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             maxSizePerMsg,
		MaxCommittedSizePerReady:  uint64(min(maxApplying, cfg.memory()/2)),
		MaxUncommittedEntriesSize: maxUncommitted,
		MaxInflightMsgs:           maxInflightMsgs,
		MaxInflightBytes:          uint64(max(maxSizePerMsg, min(maxInflightBytes, cfg.memory()/2))),
		PreVote:                   rules == fullRules, CheckQuorum: rules == fullRules,
		DisableProposalForwarding: true,
		Logger:                    newRaftLogger(cfg.Logger),
	})
}

// finish waits for all goroutines and fails the requests that still wait.
func (n *Node) finish() {
	n.wg.Wait()
	if err := errors.Join(n.snaps.dropJob(), n.disk.wal.Close()); err != nil {
		n.fail(fmt.Errorf("closing the write-ahead log: %w", err))
	}
	n.waiters.fail(ErrStopped)
	n.reads.fail(ErrStopped)
	close(n.done)
}

// fail stops the node because of err. Only the first failure counts.
func (n *Node) fail(err error) {
	if n.failure.CompareAndSwap(nil, &err) {
		n.log.Error("stopping: continuing could lose acknowledged writes", zap.Error(err))
	}
	n.beginStop()
}

func (n *Node) beginStop() {
	n.halt.Do(func() {
		n.queue.setRefuse(ErrStopped)
		n.reads.setRefuse(ErrStopped)
		close(n.stop)
	})
}

// Close stops the node and waits for its goroutines. It returns the failure that stopped the node
// earlier, if any.
func (n *Node) Close() error {
	n.beginStop()
	<-n.done
	return n.Err()
}

// Done is closed when the node has stopped, by Close or by a failure.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err is the failure that stopped the node, nil while it runs or after a clean Close.
func (n *Node) Err() error {
	if p := n.failure.Load(); p != nil {
		return *p
	}
	return nil
}

// healthy reports whether the log may still be written.
func (n *Node) healthy() bool {
	err := n.Err()
	return err == nil || errors.Is(err, ErrRemoved)
}

// Ready is closed once the state may be shown to clients. On a lone member that is when an entry of
// its own term has been applied. In a cluster it is when the member has applied everything that was
// committed at its start. A member that had caught up in an earlier run is also ready after three
// election timeouts without room on its disk, or if it sees no leader in its first three timeouts.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// Replayed is closed once the member has applied all that it can without the others. It is always
// closed before Ready, and on a lone voter immediately before.
func (n *Node) Replayed() <-chan struct{} { return n.replayed }

// Status is the latest status.
func (n *Node) Status() Status { return *n.status.Load() }

// Committed returns the index of the last entry that this member knows to be committed.
func (n *Node) Committed() uint64 { return max(n.disk.commit.Load(), n.Status().Applied) }

// WhileStill calls do when everything that was applied is published, and lets nothing be applied meanwhile.
func (n *Node) WhileStill(do func()) {
	n.apply.mu.Lock()
	defer n.apply.mu.Unlock()
	do()
}

// NextID is an ID for the next proposal.
func (n *Node) NextID() uint64 { return n.ids.Next() }

// aside runs slow work beside the loop: see environment.
func (n *Node) aside(work, then func()) { n.cfg.env.aside(n, work, then) }

// nudge has the loop run soon, on its own goroutine.
func (n *Node) nudge() { wait.Signal(n.wake) }

// Engine returns the library's view of the cluster. Only a leader knows the progress of others. It
// waits for the loop until ctx ends or the node stops.
func (n *Node) Engine(ctx context.Context) (etcdraft.Status, error) {
	answer := make(chan etcdraft.Status, 1)
	if err := n.onLoop(ctx, func(l *loop) { answer <- l.rn.Status() }); err != nil {
		return etcdraft.Status{}, err
	}
	return <-answer, nil
}

// onLoop has the loop's own goroutine handle a rare event. It returns nil as soon as that is certain.
func (n *Node) onLoop(ctx context.Context, event func(*loop)) error {
	return tellLoop(ctx, n, n.events, event)
}

// tellLoop sends an event to the loop. Its error is that of ctx, or ErrStopped.
func tellLoop[T any](ctx context.Context, n *Node, to chan<- T, event T) error {
	select {
	case to <- event:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-n.stop:
		return ErrStopped
	}
}
