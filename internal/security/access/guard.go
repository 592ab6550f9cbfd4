package access

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"pando/internal/security/auth"
	"pando/internal/security/budget"
	"pando/store"
	"pando/store/compat"
)

// Member is the member that a Guard decides for. Any goroutine may call its methods.
type Member interface {
	// View is the state as last published.
	View() *store.View
	// ReadBarrier returns when View shows every write that was acknowledged before the call.
	ReadBarrier(ctx context.Context) error
}

// Log is the member's log. Any goroutine may call its methods.
type Log interface {
	// LastFence is the index of the last change of the rules that is, or is being, applied.
	LastFence() uint64
	Do(context.Context, store.Command) (store.Result, error)
}

// UsersV3 are the users of the v3 API. They count even where that API is not served.
type UsersV3 interface {
	// Enabled reports whether the v3 API asks for passwords.
	Enabled() bool
	// Revision changes whenever a user or a role does.
	Revision() uint64
	// Exists reports whether there is a user of that name.
	Exists(name string) bool
	// IsRoot reports whether a user has the role root.
	IsRoot(name string) bool
	// HasPassword checks a password with bcrypt. It takes as long for an unknown user.
	HasPassword(name, password string) bool
}

// Options configure a Guard. With the zero Options it knows of no passwords and no shares.
type Options struct {
	Member Member
	V2     *auth.Service
	V3     UsersV3
	Log    Log
	// StartTTL returns the time at which a TTL begins. It comes with Log.
	StartTTL func(context.Context) (time.Time, error)
	// Cluster may be nil. While it moves from etcd 3, the v2 API is off unless it is asked for, as in etcd.
	Cluster *compat.Cluster
	// V2On and V2Off say what --enable-v2 was set to. Without either, the cluster's state decides.
	V2On, V2Off bool
	// IgnoreCertificates keeps the common name of a client's certificate from naming a user.
	IgnoreCertificates bool
	// Vouches reports whether the certificates of a user's generation count. It is nil unless the
	// cluster is self-managed.
	Vouches func(v *store.View, name, generation string) bool
	// ClientCAAlone and PeerCAAlone say that a port has a CA, and no flag that demands certificates.
	ClientCAAlone, PeerCAAlone bool
	// ClientWaived and PeerWaived say that a port's flag that demands certificates is set to false.
	ClientWaived, PeerWaived bool
	// PeerAddresses says that etcd 3, with this member's flags, compares a peer's certificate with
	// its address.
	PeerAddresses bool
}

// Guard applies the rule to the state of a member. Any goroutine may call its methods.
type Guard struct {
	explained rate.Sometimes // see ExplainRefusal

	o        Options
	caughtUp atomic.Bool
	// inherited are the restrictions of a takeover or a new cluster that are not in the log yet.
	inherited atomic.Pointer[[]Restriction]
	recorded  atomic.Pointer[recorded]

	tokens  tokens
	guesses guesses
	queues  [len(limits)]*budget.Queue // by Cost

	mu       sync.Mutex
	memories memories // guarded by mu
}

// New returns the Guard of a member. Nothing has to be closed.
func New(o Options) *Guard {
	g := &Guard{explained: rate.Sometimes{First: 3, Interval: time.Minute}, o: o, tokens: tokens{byUser: map[string]issued{}}}
	for cost, limit := range limits {
		g.queues[cost] = budget.NewQueue(limit)
	}
	return g
}

// State is what a decision depends on.
type State struct {
	Passwords
	Shares
	Removed Removed
}

// Now returns the current state. It means nothing until the log has been replayed.
func (g *Guard) Now() State {
	if g.o.Member == nil {
		return State{V3: g.passwordsV3()}
	}
	return g.At(g.o.Member.View())
}

// HasPasswords reports whether either API asks for them.
func (g *Guard) HasPasswords() bool { return g.Now().Any() }

// At returns the state for a request that is answered from a View. Where the v2 API is off, its
// users count only as long as v3 has no passwords.
func (g *Guard) At(v *store.View) State {
	p := Passwords{V2: v.AuthEnabled(), V3: g.passwordsV3()}
	if p.V2 && p.V3 && !g.Serves(v, WithV2) {
		p.V2 = false
	}
	recorded := g.recordedIn(v)
	return State{p, recorded.shares, recorded.removed}
}

func (g *Guard) passwordsV3() bool { return g.o.V3 != nil && g.o.V3.Enabled() }

// Serves reports whether routes of a kind exist.
func (g *Guard) Serves(v *store.View, kind Served) bool {
	if kind == Always || g.o.V2On || (!g.o.V2Off && !g.Restricts(v, NoV2) && !g.o.Cluster.V2NeedsFlag()) {
		return true
	}
	return kind == WithV2Users && v.AuthEnabled() && !g.passwordsV3()
}

// CertificatesNameUsers reports whether a verified certificate stands for a login.
func (g *Guard) CertificatesNameUsers() bool { return !g.o.IgnoreCertificates }

// CaughtUp reports whether the member has been up to date at some time since it started.
func (g *Guard) CaughtUp() bool { return g.caughtUp.Load() || g.o.Member == nil }

// SetCaughtUp is called when an entry that this process proposed has been applied.
func (g *Guard) SetCaughtUp() { g.caughtUp.Store(true) }

// CatchUp comes before the decision about a change. A member that started without reaching a leader
// may not know yet that there are passwords, and would pass the change on once it reaches one.
func (g *Guard) CatchUp(ctx context.Context) error {
	if g.CaughtUp() {
		return nil
	}
	if err := g.o.Member.ReadBarrier(ctx); err != nil {
		return err
	}
	g.SetCaughtUp()
	return nil
}

// Allow decides about a client that shows a password or a certificate. want is what the request
// asks of a v2 key; it counts for User and UserOrGuest. The errors are those of package auth.
func (g *Guard) Allow(ctx context.Context, v *store.View, need Need, c auth.Credentials, want auth.Want) error {
	c = g.trusted(v, c)
	switch need {
	case Anybody:
		return nil
	case UserOrGuest, User:
		want.NoGuest = need == User
		return g.o.V2.AllowKey(ctx, v, c, want)
	case RootV2:
		return g.o.V2.AllowRoot(ctx, v, c)
	case RootV3, EitherRoot:
		return g.allowRootV3(ctx, v, c, need == EitherRoot)
	}
	return auth.ErrDenied
}

// Identify returns the v2 user and the roles by which Allow decides about a client's requests for keys.
func (g *Guard) Identify(ctx context.Context, v *store.View, c auth.Credentials) (user string, roles []auth.Role, err error) {
	return g.o.V2.Identify(ctx, v, g.trusted(v, c))
}

// trusted drops a certificate that does not stand for a login.
func (g *Guard) trusted(v *store.View, c auth.Credentials) auth.Credentials {
	if c.Trial == nil && (g.o.IgnoreCertificates || g.revoked(v, c)) {
		c.Certified = ""
	}
	return c
}

// AllowRootV2 is Allow for a client of the v3 API that has to be v2's root.
func (g *Guard) AllowRootV2(ctx context.Context, c auth.Credentials) error {
	return g.Allow(ctx, g.o.Member.View(), RootV2, c, auth.Want{})
}
