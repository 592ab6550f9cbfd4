package httpapi

import (
	"context"
	"net/netip"
	"time"

	"pando/internal/monitoring/peerstats"
	"pando/store"
)

// Statistics is what /v2/stats tells of (docs/dev/spec/cluster.md, section 4). Its methods may be called from any
// goroutine.
type Statistics interface {
	// Started is when this member started, LeaderSince when it learned who leads.
	Started() time.Time
	LeaderSince() time.Time
	// Appends are the appends that this member has sent and received.
	Appends() (sent, received peerstats.Traffic)
	// Follower is what is known of another member.
	Follower(id uint64) peerstats.Follower
	// Operations are the store's counters.
	Operations() store.Stats
}

// Migration is the move of a running cluster from etcd 3 to Pando.
type Migration interface {
	// Status says who runs what, as a value for JSON.
	Status(ctx context.Context) any
	// Finish ends the move. An *outcome.Error says why it cannot end yet.
	Finish(ctx context.Context) error
}

// Self lets each machine read what is mapped to its address, at /v2/self, without a name or a password.
type Self struct {
	// TrustedProxies may say in X-Forwarded-For whom they speak for.
	TrustedProxies []netip.Prefix
}
