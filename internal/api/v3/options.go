package v3

import (
	"context"
	"math"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/keepalive"

	"pando/internal/api/grpcserver"
	"pando/internal/monitoring/audit"
	"pando/internal/monitoring/tracing"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/budget"
	"pando/internal/security/traffic"
	"pando/snapshot"
)

// Options configure a Server. 0 is a value only where it is explained.
type Options struct {
	Streams      int           // bounds the requests under way on one connection
	Grace        time.Duration // by which leases last longer after a start
	Leaderless   time.Duration // after which calls end that require a leader
	RequestBytes int           // bounds one request
	TxnOps       int           // bounds the comparisons and the operations of a transaction, and of what is nested in it, together

	// MinTTL is the shortest lease that this member grants. No lease is shorter than two seconds.
	MinTTL time.Duration
	// LeaseCheckpoints has this member, while it leads, write down how much time leases have left.
	LeaseCheckpoints bool

	// KeepTime or KeepRevisions is how much history automatic compaction leaves. 0 and 0: everything.
	KeepTime      time.Duration
	KeepRevisions int64
	// KeepByDefault says that the user has not set the retention. Automatic compaction then skips a
	// small history, and a cluster with etcd members. It also comes early when room is short.
	KeepByDefault bool

	ProgressInterval          time.Duration // between two answers to a quiet watch that asked for them
	MinPing                   time.Duration // between two pings of a client; 0: gRPC's
	PingInterval, PingTimeout time.Duration // of pings to quiet clients; 0: none

	BcryptCost int
	// Verify calls check, which hashes a password and is slow, when it is the turn of the client at that address.
	// An error says that check was not called. Any goroutine may call it.
	Verify func(ctx context.Context, user, address string, check func() bool) error

	// Etcd3 says what runs beside this member; nil: no etcd 3 does.
	Etcd3 Etcd3

	Comparison Comparison // nil: members are not compared
	// Guard decides who may do what.
	Guard *access.Guard
	// Dismiss surrounds each deletion of a user that a client asks for.
	Dismiss auth.Dismissal

	// Backup returns the state of both APIs, as of one entry. Its caller closes the result.
	Backup func() (snapshot.Backup, error)
	// RemoteBackups lets any machine get v2's keys in a snapshot while no API has passwords, even
	// if that machine cannot reach the v2 API.
	RemoteBackups bool
	// HTTPElsewhere says that gRPC is served on a port where HTTP, and so the v2 API, is not.
	HTTPElsewhere bool

	// Budget bounds what clients hold, together with those of the v2 API.
	Budget *budget.Budget

	// Clients counts calls, and Audit learns who writes and who is refused. Each may be nil.
	Clients *traffic.Table
	Audit   *audit.Log

	Observer Observer
	Slow     time.Duration   // after which a call is logged; 0: none is
	Tracer   *tracing.Tracer // nil: no spans are made
	Logger   *zap.Logger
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
func (o *Options) meter() grpcserver.Options {
	return grpcserver.Options{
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
