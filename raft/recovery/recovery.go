// Package recovery makes sense of the data directory of a member: where its log and its snapshots
// are, whether they belong together, what of them can be read, and how one begins where there is
// nothing. Open does all of it and leaves nothing running: it returns what was found, and the
// caller goes on with that.
//
// # What it promises
//
//   - What may have been acknowledged is never left aside. A log that is missing, older than
//     another copy, damaged, or somebody else's is refused, and so is an empty directory beside
//     data that was most likely meant. The message names what was found and what to do.
//   - Nothing was changed when a directory is refused.
//   - A new member begins only after Config.Bootstrap has said how, and that is asked only after
//     the directories were found to be free and writable.
//   - Each change takes effect with one rename or one batch of the log: after a crash at any
//     moment the next start goes on.
//
// # Files
//
//	open.go      Open: restored or made
//	survey.go    whether the log is there, and the right one
//	note.go      member/wal-dir, which says where a log is that is elsewhere
//	pair.go      whether such a log was written with this data
//	stray.go     data in places where a member does not look for it
//	datadir.go   where things are, and the layout of etcd 2.0
//	restore.go   the newest snapshot and the log behind it, read at the same time if both are whole
//	lockout.go   what keeps etcd 3 from starting on a log that it would replay wrongly
//	force.go     --force-new-cluster
//	etcdctl.go   copies by etcdctl, whose database is ahead of their log
//	copy.go      reading and copying a directory that a server may be using; livedatabase.go copies
//	             its database
//	stopped.go   reading all that a stopped member has, for a restore
//	takeover.go  a directory of etcd 3.x is replaced by one of our own, and kept; etcd3.go reads it,
//	             and database.go finds the keys of its v3 API
package recovery

import (
	"errors"
	"io"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/snapshot"
)

// ErrDataDir is the class of errors that name what is wrong with a data directory and what the
// operator can do.
var ErrDataDir = errors.New("data directory refused")

// errDamaged is ErrDataDir for files that are lost or unreadable, and not merely elsewhere.
var errDamaged = datadir.Damaged(ErrDataDir)

// Config says where the member is and what to do with it. Optional fields may be nil or empty.
type Config struct {
	FS      fsys.FS
	DataDir string
	WALDir  string // optional: log files straight in here instead of DataDir/member/wal

	// Bootstrap says how a new cluster begins, or which one this member joins (no
	// Bootstrap.Members). It is asked only when DataDir holds no member, or one that was
	// stopped before anything was written, or, while it joined, before it got anything.
	Bootstrap func() (Bootstrap, error)

	// ForceNewCluster, if it is not nil, makes the member that DataDir holds the only
	// one of its cluster, with everything that is in its log. Where the log does not
	// list this member, it is added; the function returns its Member.Context then.
	ForceNewCluster func(memberID uint64) []byte
	// BeforeForce, if it is not nil, is called before the members are changed for that. The snapshot
	// has been restored by then. Its error ends Open, and the log has the same entries as before.
	BeforeForce func(Abandoned) error

	// TakeOver, if it is not nil, has a directory that etcd 3.x wrote in replaced by
	// one of our own, beside which it is kept; otherwise its log is continued where it
	// is. Its state is first applied to what TakeOver returns, and if that fails, so
	// does Open, and nothing was changed.
	TakeOver func() Trial
	// BeforeTakeOver, if it is not nil, is called with the name of the database when etcd 3.x has
	// written in the log. Its error refuses the directory, which is as it was.
	BeforeTakeOver func(database string) error

	// DatabaseIndex reads the log index in the database of etcd's v3 API, which then goes
	// along when a directory is taken over. nil: it stays behind.
	DatabaseIndex func(file string) (uint64, error)

	// Scratch is optional, and only for Read and Copy: a directory that they empty, and fill with a
	// copy of the database for the Trial to work on.
	Scratch string
	// Restored is optional. It is called before entries are applied to a Trial, with the index of
	// the snapshot in it and that of the last entry.
	Restored func(snapshot, last uint64) error

	Log    wal.Options
	Both   func(a, b func()) // carries out both, at the same time or not, and returns when they have ended
	Logger *zap.Logger
}

// Bootstrap is the beginning of a new cluster as one of its members sees it.
type Bootstrap struct {
	MemberID, ClusterID uint64
	Members             []Member // all initial members, this one among them
}

// Member is one initial member of a new cluster.
type Member struct {
	ID      uint64
	Context []byte // the member as JSON, as the conf change entry carries it
}

// StateMachine is what the newest snapshot is restored into.
type StateMachine interface {
	// Prepare decodes a snapshot, on any goroutine, and changes nothing. install replaces the state
	// by what was decoded.
	Prepare(r io.Reader) (install func(), err error)
}

// Previewer is a StateMachine that wants to see the log before any of it is applied.
type Previewer interface {
	// Preview gets the entries that follow the restored snapshot, and does not change them.
	Preview(entries []*raftpb.Entry)
}

func preview(sm StateMachine, entries []*raftpb.Entry) {
	if p, ok := sm.(Previewer); ok {
		p.Preview(entries)
	}
}

// Trial is a state machine on which is tried whether a log can be applied. Its methods are those of
// raft.StateMachine.
type Trial interface {
	StateMachine
	Apply(index, term uint64, data []byte) (id uint64, result any, err error)
	ApplyConfChange(cc *raftpb.ConfChange) (valid bool)
	Publish(index, term uint64)
}

// Opened is a member as it is on disk. Whoever gets it closes the WAL.
type Opened struct {
	WAL         *wal.WAL
	Metadata    wal.Metadata
	State       wal.HardState
	SnapshotDir string
	Snapshot    snapshot.File     // the one that was restored; zero if there is none
	Members     *raftpb.ConfState // as of the snapshot
	Entries     []*raftpb.Entry   // those that follow it
	Initial     []Member          // of a new cluster, by ID, whose first entries have yet to be written
}
