package v3

import (
	"cmp"
	"context"
	"math"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/keepalive"

	"pando/internal/guard/access"
	"pando/internal/guard/budget"
	"pando/internal/guard/rpcmeter"
	"pando/internal/history/audit"
	"pando/internal/history/tracing"
	"pando/internal/history/traffic"
	"pando/store"
)

// Options configure a Database and its Server. 0 is a value only where it is explained.
type Options struct {
	// RecordsCopied, if it is not nil, is the log index up to which CopyRecords need find nothing more.
	RecordsCopied func() uint64
	Streams       int           // bounds the requests under way on one connection
	Grace         time.Duration // by which leases last longer after a start
	Leaderless    time.Duration // after which calls end that require a leader
	RequestBytes  int           // bounds one request
	TxnOps        int           // bounds the comparisons and the operations of a transaction, and of what is nested in it, together
	QuotaBytes    int64         // bounds how much of the database is in use; 0: nothing does

	// MinTTL is the shortest lease that this member grants. No lease is shorter than two seconds.
	MinTTL time.Duration
	// LeaseCheckpoints has this member, while it leads, write down how much time leases have left.
	LeaseCheckpoints bool
	// AwaitOpen waits until the member has completed its start. nil: it has.
	AwaitOpen func(context.Context) error
	// ConfirmLeader is Member.BarrierV3 without the wait for entries to be applied. nil: that is used.
	ConfirmLeader func(context.Context) error
	// Alone reports whether this is the only member, and Member.BarrierV3 would not wait. It may be nil.
	Alone func() bool
	// Unapplied lists the entries of the log that wait to be applied. It comes with ConfirmLeader.
	Unapplied func() []*raftpb.Entry

	// KeepTime or KeepRevisions is how much history automatic compaction leaves. 0 and 0: everything.
	KeepTime      time.Duration
	KeepRevisions int64
	// KeepByDefault says that the user has not set the retention. Automatic compaction then skips a
	// small history, and a cluster with etcd members.
	KeepByDefault bool

	ProgressInterval          time.Duration // between two answers to a quiet watch that asked for them
	MinPing                   time.Duration // between two pings of a client; 0: gRPC's
	PingInterval, PingTimeout time.Duration // of pings to quiet clients; 0: none

	AuthToken    string // as etcd's auth.NewTokenProvider reads it
	AnyToken     bool   // if AuthToken cannot be used, it is simple
	AuthTokenTTL time.Duration
	BcryptCost   int
	// Verify calls check, which says whether a password is right and is slow, when it is the turn of the client at that address.
	// An error says that the password is wrong or that nothing was checked. Any goroutine may call it.
	Verify func(ctx context.Context, user, address string, check func() bool) error

	// Store is the v2 half of the state. Its members and its cluster version say how logins and
	// passwords are applied. Without it they are applied as by etcd 3.5.
	Store *store.Store

	// Etcd3 says what runs beside this member; nil: no etcd 3 does.
	Etcd3 Etcd3
	// EtcdRules reports whether the entry at hand is carried out as etcd 3 does. Whoever applies calls it.
	EtcdRules func() bool

	Comparison Comparison // nil: members are not compared
	// Guard decides who may do what; nil is one that knows the users of the Database alone.
	Guard *access.Guard

	Learners Learners // nil: clients can neither add nor promote one

	// Budget bounds what clients hold, together with those of the v2 API. nil: one with the defaults.
	Budget *budget.Budget

	// Clients counts calls, Audit learns who writes and who is refused, and Witness what entries do.
	// Each may be nil.
	Clients *traffic.Table
	Audit   *audit.Log
	Witness Witness

	Observer Observer
	Slow     time.Duration   // after which a call is logged; 0: none is
	Tracer   *tracing.Tracer // nil: no spans are made
	Logger   *zap.Logger
}

// complete sets the defaults, and takes over what the database has decided.
func (o *Options) complete(m Member, d *Database) {
	o.QuotaBytes, o.Store = d.Options().QuotaBytes, d.Options().Store
	o.Learners = cmp.Or[Learners](o.Learners, noLearners{})
	if o.ConfirmLeader == nil {
		o.ConfirmLeader = m.BarrierV3
	}
	if o.Guard == nil {
		o.Guard = access.New(access.Options{V3: d.Users()})
	}
	if o.Budget == nil {
		o.Budget = budget.New(budget.Options{Data: d.Size, Logger: o.Logger})
	}
}

// overhead is what a gRPC message may have around a request, in bytes.
const overhead = 512 << 10

// shortestLease is MinTTL in whole seconds.
func (o *Options) shortestLease() int64 { return int64(math.Ceil(o.MinTTL.Seconds())) }

// messageBytes bounds a gRPC message of a client.
func (o *Options) messageBytes() int { return o.RequestBytes + overhead }

// jsonBytes bounds the body of a request in JSON: as many bytes as the largest gRPC message has in base64.
func (o *Options) jsonBytes() int64 { return int64(o.messageBytes()) / 3 * 4 }

// meter says how calls are charged to the budget, and counted.
func (o *Options) meter() rpcmeter.Options {
	return rpcmeter.Options{
		Budget: o.Budget, Streams: o.Streams, MessageBytes: o.messageBytes(),
		Codec: lenientCodec{encoding.GetCodecV2(proto.Name)}, Overhead: decodeOverhead,
		Sent: o.Observer.Sent, Received: o.Observer.Received,
	}
}

// grpc are the further options of the gRPC server.
func (o *Options) grpc() (all []grpc.ServerOption) {
	if o.MinPing > 0 {
		all = append(all, grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: o.MinPing, PermitWithoutStream: true}))
	}
	pings := keepalive.ServerParameters{Time: o.PingInterval, Timeout: o.PingTimeout}
	if pings.Time == 0 || pings.Timeout == 0 {
		pings = keepalive.ServerParameters{Time: math.MaxInt64}
	}
	return append(all, grpc.KeepaliveParams(pings))
}
