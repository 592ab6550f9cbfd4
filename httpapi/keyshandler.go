package httpapi

import (
	"context"
	"net/netip"
	"time"

	"pando/eventhistory"
	"pando/internal/history/past"
	"pando/internal/history/tracing"
	"pando/internal/member/clock"
	"pando/internal/member/outcome"
	"pando/slowlog"
	"pando/store"
)

// keysServer is the part of httpapi.Server that the keys API uses.
type keysServer interface {
	Do(ctx context.Context, c store.Command) (store.Result, error)
	DoThen(c store.Command, then func(store.Result, outcome.Timing, error)) error
	Crowded() bool
	ReadBarrier(ctx context.Context) error
	WaitReady(ctx context.Context) error
	View() *store.View
	Watch(targets []eventhistory.Target, stream bool, waitIndex uint64, wake func()) (*eventhistory.Watcher, error)
	ClusterID() uint64
	MemberID() uint64
}

// keysObserver is httpapi.Observer.
type keysObserver interface {
	Route(name string) func(method string, status int, took time.Duration)
	Slow()
	KeyV2(key string)
}

// keysOptions configure a Handler. Fields without a comment are as in httpapi.Options, but have no defaults.
type keysOptions struct {
	Bodies         *allowance     // the memory for all long bodies together
	BodyBytes      int64          // the length of the longest body
	KeyBytes       int            // the length of the longest key in a transaction
	TrustedProxies []netip.Prefix // may speak for the clients of /v2/self

	CORS     cors
	Past     *past.Past
	Now      func() time.Time
	Clock    *clock.Clock
	Observer keysObserver
	Slow     time.Duration
	Tracer   *tracing.Tracer
}

// keysHandler serves the routes of the keys API. Any goroutine may use it.
type keysHandler struct {
	keysOptions

	server    keysServer
	gate      *Gate
	clusterID []string // the header's value
	slow      *slowlog.Log
	answered  func(method string, status int, took time.Duration)
}

// newKeysHandler returns the keys API of a member.
func newKeysHandler(s keysServer, g *Gate, o keysOptions) *keysHandler {
	return &keysHandler{
		keysOptions: o, server: s, gate: g, clusterID: []string{hexID(s.ClusterID())},
		slow: slowlog.New(o.Slow, g.Logger), answered: o.Observer.Route("keys"),
	}
}
