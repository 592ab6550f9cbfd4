package v3

import (
	"context"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/v3db"
	"pando/raft"
)

// Member is what the services need of the member that they run in. Any goroutine may call its methods, none of which takes longer
// than the member's request timeout. Errors are shown to clients; those that are a gRPC status as they are.
type Member interface {
	// OpenV3 returns when the database is open. It puts the opening entry into the log if there is none.
	OpenV3(ctx context.Context) error
	// Propose puts an entry into the log and returns what Database.Apply returned for it. id is one of NextID, and in data.
	Propose(ctx context.Context, id uint64, data []byte) (result any, took raft.Timing, err error)
	NextID() uint64
	// ProposeAsLeader is Propose for what only the leader of that term may say: otherwise it comes to nothing.
	ProposeAsLeader(ctx context.Context, term, id uint64, data []byte) (any, error)
	// WatchLeader returns the member that leads, 0 if none does. changed is closed when that changes.
	WatchLeader() (leader uint64, changed <-chan struct{})
	// AskV3 has Server.Answer called on another member, and returns what that has returned. It takes no longer than an election.
	AskV3(ctx context.Context, member uint64, question []byte) (status int, answer []byte, err error)
	// AwaitV3 waits for Opened, but no longer than a request may take. It refuses reads where keys are missing that etcd 3 had.
	AwaitV3(ctx context.Context) error
	// Opened is closed when the member has completed its start.
	Opened() <-chan struct{}
	// AwaitOpen waits for Opened.
	AwaitOpen(ctx context.Context) error
	// ReadBarrier returns when everything that was acknowledged before the call has been applied here.
	ReadBarrier(ctx context.Context) error
	// ConfirmLeader is ReadBarrier without the wait for entries to be applied.
	ConfirmLeader(ctx context.Context) error
	// Unapplied lists the entries of the log that wait to be applied.
	Unapplied() []*raftpb.Entry
	// Current reports whether this is the only member, and ReadBarrier would not wait.
	Current() bool
	// PeerNeedsCompaction asks the other members whether their databases need a compaction.
	PeerNeedsCompaction(ctx context.Context) bool
	// Healthy reports whether the member has a leader and can write.
	Healthy() bool
	// Status says who and where the member is.
	Status() raft.Status
	MemberID() uint64
	Membership
}

// core is what all parts of a Server stand on: the member, its database, and their lifetime.
type core struct {
	member  Member
	db      *v3db.Database
	reader  *v3db.Reader
	options Options
	log     *zap.Logger
	lines   logging.Limiter // of warnSeldom
	life    context.Context // of what the member does by itself; ends when a stop begins
	wg      sync.WaitGroup  // Close waits for it

	recheckDue atomic.Pointer[chan struct{}] // RecheckWatches replaces the channel, and closes the old one
}

// warnSeldom logs a warning that clients can cause at any rate.
func (c *core) warnSeldom(message string, fields ...zap.Field) {
	if dropped, ok := c.lines.Allow(message); ok {
		c.log.Warn(message, append(fields, dropped, logging.MarkClients)...)
	}
}

// header is that of an answer as of a revision; 0 is the latest.
func (c *core) header(revision int64) *pb.ResponseHeader {
	return c.fill(&pb.ResponseHeader{Revision: revision})
}

// fill completes a header from the database, and returns it.
func (c *core) fill(h *pb.ResponseHeader) *pb.ResponseHeader {
	if h.Revision == 0 {
		h.Revision = c.db.KV().Rev()
	}
	st := c.member.Status()
	h.ClusterId, h.MemberId, h.RaftTerm = st.ClusterID, st.MemberID, st.Term
	return h
}

// read waits until a read shows what it has to.
func (c *core) read(ctx context.Context, serializable bool) error {
	if err := c.member.AwaitV3(ctx); err != nil || serializable {
		c.db.AwaitShown()
		return err
	}
	return c.member.ReadBarrier(ctx)
}
