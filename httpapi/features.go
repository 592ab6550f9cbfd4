package httpapi

import (
	"context"
	"io"
	"net/netip"
	"time"

	"pando/peerstats"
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

// Backup is a consistent state of everything, on its way to a client as the bytes of a .snap file.
type Backup interface {
	// Index is the etcd index of that state.
	Index() uint64
	// Size is how many bytes WriteTo writes.
	Size() int64
	WriteTo(w io.Writer) (int64, error)
	// Close lets go of that state.
	Close() error
}

// Migration is the move of a running cluster from etcd 3 to Pando.
type Migration interface {
	// Status says who runs what, as a value for JSON.
	Status(ctx context.Context) any
	// Finish ends the move. A *MemberError says why it cannot end yet.
	Finish(ctx context.Context) error
}

// Self lets each machine read what is mapped to its address, at /v2/self, without a name or a password.
type Self struct {
	// TrustedProxies may say in X-Forwarded-For whom they speak for.
	TrustedProxies []netip.Prefix
}

// Alarms is what /health and /readyz have to know about a member, besides whether it can write.
type Alarms struct {
	NoSpace       bool  // the v3 API has no room for keys, or a client has raised NOSPACE
	Corrupt       bool  // a client or an etcd has raised CORRUPT
	MembersDiffer bool  // some member's data differs from another's
	Quarantine    error // why this member serves no keys; nil if it does
	Standby       bool  // it is a learner that waits to be promoted
	FromEtcd3     bool  // its directory was etcd 3's, so probes expect the body of that
	// EtcdVersion is the version of that etcd, such as "3.4.0". The default is 3.5.
	EtcdVersion string
}

// Roles is implemented by a Server that can have members without a vote.
type Roles interface {
	// MemberRole is "replica" or "standby" for a member that does not vote, and otherwise "". It is
	// also "" for one that is about to vote, as etcd 2.3 shows every new member.
	MemberRole(id uint64) string
}
