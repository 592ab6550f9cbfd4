package raft

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/host/fsys"
	"pando/raft/recovery"
	"pando/raft/voters"
	"pando/raft/wal"
)

// Config says how a node runs. Zero values of the optional fields mean the default.
type Config struct {
	FS      fsys.FS
	DataDir string
	WALDir  string // optional: log files straight in here instead of DataDir/member/wal

	// How a member begins or is rescued: see recovery.Config. All but Bootstrap are optional.
	Bootstrap       func() (recovery.Bootstrap, error)
	ForceNewCluster func(memberID uint64) []byte
	BeforeForce     func(recovery.Abandoned) error
	TakeOver        func() (trial StateMachine)
	// BeforeTakeOver, if it is not nil, is called with the name of the database when etcd 3.x has
	// written in the log. Its error refuses the directory, which is as it was.
	BeforeTakeOver func(database string) error
	DatabaseIndex  func(file string) (uint64, error)

	// Restored, if it is not nil, is called once the snapshot has been restored, with its index and that of the last entry
	// behind it, before any of those is applied. An error refuses the directory.
	Restored func(snapshot, last uint64) error
	// DatabaseReaches, if it is not nil, is called after Restored. It returns the last entry that the
	// other half of the state has applied, which was committed even if the log does not say so yet.
	DatabaseReaches func() uint64
	// CaughtUpBefore is optional, and is called when the log has been replayed. It reports whether the
	// state shows that this member has caught up in an earlier run: see Node.Ready. Without it, any
	// entry of a leader counts as proof. It must not wait.
	CaughtUpBefore func(member uint64) bool
	// Connecting is optional, and reports whether the member has not had the time to hear a leader yet.
	// The member does not show its own state meanwhile. Connecting must not wait.
	Connecting func() bool
	// Opposes is optional, and reports whether this member must not vote for a candidate, because the
	// member may have lost entries with its disk. The candidate may be the member itself. lastTerm is the
	// term of the candidate's last entry. Opposes must not wait.
	Opposes func(candidate, lastTerm uint64) bool

	Heartbeat time.Duration // between a leader's heartbeats; one tick
	Election  time.Duration // a follower's patience; at least five heartbeats

	Transport Transport      // optional: the way to the other members
	Snapshots SnapshotSender // optional: the way of snapshots; without it they go as one message each

	SnapshotCount uint64 // optional: entries between snapshots; 0 = by log bytes
	MaxSnapshots  int    // snapshot files kept; 0 = all
	MaxWALs       int    // log files kept; 0 = all
	// Retire, if it is not nil, takes a file beyond those numbers out of its directory, in place of
	// FS.Remove. The log waits for it.
	Retire func(file string) error
	// Replacing, if it is not nil, is called when a leader's snapshot has been received and accepted,
	// before it changes any file. It gets the last applied index and the leader's term. Nothing is
	// logged or applied meanwhile.
	Replacing func(applied, term uint64)

	// ForHistory is optional. It lowers the usual bounds, in bytes, of the log that is kept for members
	// that lag, while the state needs that memory. It must not wait.
	ForHistory func(usual int64) int64

	// Hidden is optional, and reports whether a disk with other data was mounted over the member's
	// directory. No snapshot is then written or removed, even before the caller has called Suspend.
	Hidden func(member uint64) bool

	// Barrier makes a command with that ID which changes nothing, for reads in a cluster
	// with etcd members, where they go through the log. Without it they do not.
	Barrier func(id uint64) []byte
	// RequestTimeout is optional, and needs Barrier. Status.Stalled is set when writes have waited
	// that long, and none got through.
	RequestTimeout time.Duration
	// IsFence, if it is not nil, reports whether an entry overtakes conditional proposals: see
	// Node.AsOf. It depends on nothing but data, and is called for every entry.
	IsFence func(data []byte) bool

	// Roster is optional, and answers the node's questions about members.
	Roster Roster

	// Cautious has a member doubt its own log after a start (see rollback.go).
	Cautious bool

	// Voting is optional. With it a leader chooses the voters by the policy that it returns, and the
	// other members stay learners (see selection.go). Any goroutine may call it, and it must not wait.
	Voting func() voters.Policy

	Logger *zap.Logger

	Observer Observer // optional

	segmentSize int64          // of the log in bytes; 0 but in tests
	keepEntries uint64         // in place of the constant; 0 but in tests
	keepPinned  int            // in place of maxPinned; 0 but in tests
	logMemory   int            // in place of host.MemoryLimit.Log; 0 but in tests
	lateLog     int64          // in place of host.MemoryLimit.LateLog; 0 but in tests
	largeAppend int            // in place of the constant; 0 but in tests
	retry       time.Duration  // between attempts to find room on a full disk; 0 but in tests
	env         environment    // nil but in the simulation
	tally       map[string]int // likewise: see view.fired
}

// memory is what the process's memory limit allows the log, in bytes. It lowers the bounds below.
func (c *Config) memory() int { return cmp.Or(c.logMemory, host.ProcessMemoryLimit().Log()) }

func (c *Config) fired(rule string) {
	if c.tally != nil {
		c.tally[rule]++
	}
}

func (c *Config) walOptions() wal.Options {
	o := wal.Options{SegmentSize: c.segmentSize, Retry: c.retry, Inline: c.env != nil && c.env.inline(), Logger: c.Logger}
	if c.Observer != nil {
		o.Synced = c.Observer.Synced
	}
	return o
}

// Bounds of one node's memory and batches, in bytes unless said otherwise. TestBoundsAddUp holds
// their sum.
const (
	// maxSizePerMsg bounds the entries of one append message to a follower.
	maxSizePerMsg = 512 << 10
	// maxInflightMsgs bounds append messages on their way to one follower (a count).
	maxInflightMsgs = 256
	// maxInflightBytes bounds their size.
	maxInflightBytes = 16 << 20
	// maxUncommitted bounds what a leader has appended but not committed.
	maxUncommitted = 64 << 20
	// maxApplying bounds the committed entries handed to the apply goroutine.
	maxApplying = 8 << 20
	// maxPublished bounds the entries that are published at once, but for those that are replayed
	// (a count): far fewer than the events that watchers may look back on, so that no stream which
	// keeps up is overtaken by a single batch.
	maxPublished = 256
	// maxQueued bounds proposals waiting for the loop.
	maxQueued = 16 << 20
	// maxWaiting bounds the proposals whose callers wait, wherever they are: those that a
	// follower has handed to its leader are in no queue.
	maxWaiting = maxQueued + maxUncommitted + maxApplying
	// maxBatch bounds the proposals that are stepped, and so written, at once. A
	// single larger proposal goes alone.
	maxBatch = 4 << 20
	// maxProposal bounds one proposal: a form body of 10 MiB, whose keys and
	// values can only shrink by decoding, and room for the record around it.
	maxProposal = 12 << 20
	// keepEntries is how many applied entries stay in memory for lagging
	// followers (a count), keepBytes their size.
	keepEntries = 5000
	keepBytes   = 64 << 20
	// keepAlone is their size in a cluster of one member.
	keepAlone = 256 << 10
	// maxPinned bounds the log that is kept for a member until it has its snapshot
	// and replicates; entryCost is what an entry takes besides its data.
	maxPinned = 256 << 20
	entryCost = 160
)

// minSnapshotBytes is the least amount of log between snapshots.
const minSnapshotBytes = 32 << 20

// logPerSnapshot is how many bytes of log earn the next snapshot, given the size of the last one. So
// the cost per write stays the same as the tree grows. It is a third, because a start takes much
// longer to replay a byte of small entries than to read a byte of a snapshot.
func logPerSnapshot(size int64) int64 { return max(minSnapshotBytes, size/3) }

// replayCost is the size of a snapshot that takes about as long to load as a log takes to replay.
// Large entries replay about as fast as a snapshot loads, and make large snapshots, whose event history
// has each value twice. So no snapshot is worth writing while the log costs less than the last snapshot.
func replayCost(entries uint64, bytes int64) int64 { return int64(entries)*(4<<10) + bytes*6/5 }

// roomForLongLog is how many bytes have to be free for such a log, given the size of the last
// snapshot. Five snapshots are kept, and they may still be growing.
func roomForLongLog(size int64) int64 { return 1<<30 + 10*size }

// Errors of a proposal or read that never entered the log: it may be repeated anywhere.
var (
	// ErrTooManyRequests means that the proposal queue is full.
	ErrTooManyRequests = errors.New("too many requests")
	// ErrDiskFull means that no room for further log entries could be prepared.
	ErrDiskFull = errors.New("no space left for the write-ahead log")
	// ErrTooLarge means that one proposal is larger than the log takes.
	ErrTooLarge = errors.New("request is too large")
)

// ErrStopped means that the node was closed or has failed while a request
// waited; a proposal may or may not have been carried out.
var ErrStopped = errors.New("server stopped")

// Observer is told what the engine has done, to count and time it. Its methods are called on the
// engine's goroutines, several at the same time, and must return at once.
type Observer interface {
	// Synced: one sync of the log's file has ended.
	Synced(took time.Duration)
	// Saved: a batch of entries is durable, of which the last has this index.
	Saved(entries int, last uint64)
	// Applied: a batch of entries was applied and published, and those who waited for it were told.
	Applied(entries int, took time.Duration)
	// SnapshotWritten: a snapshot of so many bytes is on disk.
	SnapshotWritten(bytes int64, took time.Duration)
	// LeaderChanged: this member leads, another does, or, with 0, nobody that is known.
	LeaderChanged(leader uint64)
}

// noObserver is the Observer of a node without one.
type noObserver struct{}

func (noObserver) Synced(time.Duration)                 {}
func (noObserver) Saved(int, uint64)                    {}
func (noObserver) Applied(int, time.Duration)           {}
func (noObserver) SnapshotWritten(int64, time.Duration) {}
func (noObserver) LeaderChanged(uint64)                 {}

// raftLogger lets the engine library write to our log. What the library calls
// Fatal and Panic are violated invariants: they end the process, because going
// on could acknowledge what is not replicated.
type raftLogger struct{ *zap.SugaredLogger }

func newRaftLogger(l *zap.Logger) raftLogger {
	return raftLogger{l.Named("raft").WithOptions(zap.AddCallerSkip(1)).Sugar()}
}

// Warning exists because the library's interface names it so.
func (l raftLogger) Warning(v ...any) { l.Warn(v...) }

// Warningf replaces the member's own ID in the line that every lost quorum causes.
func (l raftLogger) Warningf(format string, v ...any) {
	const steppedDown = " stepped down to follower since quorum is not active"
	if format == "%x"+steppedDown {
		l.Warn("this member" + steppedDown)
		return
	}
	l.Warnf(format, v...)
}

// Info and Infof of the library tell of every vote and term: debug for us.
func (l raftLogger) Info(v ...any)                 { l.Debug(v...) }
func (l raftLogger) Infof(format string, v ...any) { l.Debugf(format, v...) }

// Panic and Panicf must not return.
func (l raftLogger) Panic(v ...any) {
	l.SugaredLogger.Error(v...)
	panic(fmt.Sprint(v...))
}

// Panicf is Panic with a format.
func (l raftLogger) Panicf(format string, v ...any) {
	l.SugaredLogger.Errorf(format, v...)
	panic(fmt.Sprintf(format, v...))
}
