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

// member is the part of httpapi.Server that the keys API uses.
type member interface {
	Write(ctx context.Context, c store.Command, by *access.Admission) (store.Result, raft.Timing, error)
	WriteThen(c store.Command, by *access.Admission, then func(store.Result, raft.Timing, error)) error
	Transact(ctx context.Context, ops txn.Ops, by *access.Admission) (txn.Result, raft.Timing, error)
	MaxTxnOps() int
	Crowded() bool
	Led() context.Context
	ReadBarrier(ctx context.Context) error
	WaitReady(ctx context.Context) error
	View() *store.View
	Watch(targets []eventhistory.Target, stream bool, waitIndex uint64, wake func()) (*eventhistory.Watcher, error)
	ClusterID() uint64
	MemberID() uint64
}

// observer is httpapi.Observer.
type observer interface {
	Route(name string) func(method string, status int, took time.Duration)
	Slow()
	KeyV2(key string)
}

// Options configure a Handler. Fields without a comment are as in httpapi.Options, but have no defaults.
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
	Observer observer
	Slow     time.Duration
	Tracer   *tracing.Tracer
}

// Handler serves the routes of the keys API. Any goroutine may use it.
type Handler struct {
	Options

	server    member
	gate      *gate.Gate
	clusterID []string // the header's value
	slow      *logging.SlowLog
	answered  func(method string, status int, took time.Duration)
}

// New returns the keys API of a member.
func New(s member, g *gate.Gate, o Options) *Handler {
	return &Handler{
		Options: o, server: s, gate: g, clusterID: []string{wire.HexID(s.ClusterID())},
		slow: logging.NewSlowLog(o.Slow, g.Logger), answered: o.Observer.Route("keys"),
	}
}
