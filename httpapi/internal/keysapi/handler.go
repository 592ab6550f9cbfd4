package keysapi

import (
	"context"
	"net/netip"
	"time"

	"pando/eventhistory"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/backup/past"
	"pando/internal/logging"
	"pando/internal/member/clock"
	"pando/internal/monitoring/tracing"
	"pando/internal/security/access"
	"pando/raft"
	"pando/store"
	"pando/store/txn"
)

// Member is the part of httpapi.Server that the keys API uses.
type Member interface {
	gate.Server
	// Write sends a command through the log and returns what applying it gave. The command needs no ID. The request timeout
	// is kept here.
	Write(ctx context.Context, c store.Command, by *access.Admission) (store.Result, raft.Timing, error)
	// WriteThen is Write for a caller that does not wait: it holds its response, and the command goes on its way when package httpserver
	// says so. then is called with the outcome, by any goroutine, and must not wait either; after an error it is not called.
	// by has to stay valid until then.
	WriteThen(c store.Command, by *access.Admission, then func(store.Result, raft.Timing, error)) error
	// Transact is Write for a transaction with writes.
	Transact(ctx context.Context, ops txn.Ops, by *access.Admission) (txn.Result, raft.Timing, error)
	// MaxTxnOps is how many operations a transaction may have.
	MaxTxnOps() int
	// Crowded says whether commands come several at a time: then WriteThen takes less than Write.
	Crowded() bool
	// Watch registers a watcher; the errors and wake are those of eventhistory.
	Watch(targets []eventhistory.Target, stream bool, waitIndex uint64, wake func()) (*eventhistory.Watcher, error)
	// Led returns a context that ends when there has been no leader for longer than an election.
	// The server then wakes all v2 watchers, so that a waiting request need not listen to the context.
	Led() context.Context
	// ClusterID and MemberID never change.
	ClusterID() uint64
	MemberID() uint64
}

// Observer is the part of httpapi.Observer that the keys API uses.
type Observer interface {
	// Route returns the function to call with each answer of a route: with the method as the
	// metrics name it, the status, and the time since the end of the request's head. Route is
	// called once for each route; the function is called from any goroutine.
	Route(name string) func(method string, status int, took time.Duration)
	// Slow is called for each request that took longer than Options.Slow.
	Slow()
	// KeyV2 is called for each request on the keys API, with its key.
	KeyV2(key string)
}

// Options configure a Handler. Fields without a comment are as in httpapi.Options, but Observer must not be nil.
type Options struct {
	Bodies         *wire.Allowance // the memory for all long bodies together
	BodyBytes      int64           // the length of the longest body
	KeyBytes       int             // the length of the longest key in a transaction
	TrustedProxies []netip.Prefix  // may speak for the clients of /v2/self

	QuietWatches bool

	CORS     wire.CORS
	Past     *past.Past
	Now      func() time.Time
	Clock    *clock.Clock
	Observer Observer
	Slow     time.Duration
	Tracer   *tracing.Tracer
}

// Handler serves the routes of the keys API. Any goroutine may use it.
type Handler struct {
	Options

	server    Member
	gate      *gate.Gate
	clusterID []string // the header's value
	slow      *logging.SlowLog
	answered  func(method string, status int, took time.Duration)
}

// New returns the keys API of a member.
func New(s Member, g *gate.Gate, o Options) *Handler {
	return &Handler{
		Options: o, server: s, gate: g, clusterID: []string{wire.HexID(s.ClusterID())},
		slow: logging.NewSlowLog(o.Slow, g.Logger), answered: o.Observer.Route("keys"),
	}
}
