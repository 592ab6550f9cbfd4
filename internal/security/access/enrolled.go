package access

import (
	"context"
	"crypto/x509"
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"pando/internal/security/auth"
	"pando/store"
)

// JoinPath is where a machine with a token asks the peer port for admission.
const JoinPath = "/pando/join"

// NeedOfPeer says whom a request to the peer port of a self-managed cluster has to come from.
func NeedOfPeer(path string) Need {
	if path == JoinPath {
		return TokenHolder
	}
	return AMember
}

// ErrTooManyGuesses says that a token was not looked at. It may be shown again in a second.
var ErrTooManyGuesses = errors.New("too many tokens have come from this address")

// AllowJoiner decides about a TokenHolder: check says why its token does not count. It is called
// once the member has every revocation that was acknowledged.
func (g *Guard) AllowJoiner(ctx context.Context, from string, check func() error) error {
	if !g.guesses.allow(from, time.Now()) {
		return ErrTooManyGuesses
	}
	if err := g.o.Member.ReadBarrier(ctx); err != nil {
		return err
	}
	return check()
}

const (
	// An address may show guessBurst tokens at once, as machines behind one NAT do, and then one a
	// second. Right ones count too, so that the bound holds before anything is looked at.
	guessBurst = 20
	// Addresses beyond maxGuessers share one allowance.
	maxGuessers = 1024
)

// guesses bounds how often tokens are checked.
type guesses struct {
	mu     sync.Mutex
	byFrom map[netip.Prefix]*rate.Limiter
}

func (g *guesses) allow(from string, now time.Time) bool {
	ip, _ := netip.ParseAddr(from)
	key, _ := ip.Unmap().Prefix(min(ip.Unmap().BitLen(), 64)) // one machine may have a whole network of IPv6
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.byFrom == nil {
		g.byFrom = map[netip.Prefix]*rate.Limiter{}
	}
	if g.byFrom[key] == nil {
		rested := func(_ netip.Prefix, l *rate.Limiter) bool { return l.TokensAt(now) >= guessBurst }
		maps.DeleteFunc(g.byFrom, rested)
		if len(g.byFrom) >= maxGuessers {
			key = netip.Prefix{}
		}
	}
	if g.byFrom[key] == nil {
		g.byFrom[key] = rate.NewLimiter(1, guessBurst)
	}
	return g.byFrom[key].AllowN(now, 1)
}

// UserOf returns the user whom a verified certificate names, or "" if it has been revoked. The
// handshake has checked that too, but a connection may outlive a revocation by a moment.
func (g *Guard) UserOf(c *x509.Certificate) string {
	if g.o.Vouches != nil && !g.o.Vouches(g.o.Member.View(), c.Subject.CommonName, c.Subject.SerialNumber) {
		return ""
	}
	return c.Subject.CommonName
}

// revoked is UserOf for credentials. Those without a generation have passed UserOf.
func (g *Guard) revoked(v *store.View, c auth.Credentials) bool {
	return g.o.Vouches != nil && c.Generation != "" && !g.o.Vouches(v, c.Certified, c.Generation)
}

// UserOfJSON returns the user whom the certificate of a request in v3's JSON names. As in etcd that
// is nobody, unless the cluster is self-managed. A proxy shows its certificate for all of its
// clients, and a browser for the pages of any site, so those name nobody either.
func (g *Guard) UserOfJSON(r *http.Request) string {
	if g.o.Vouches == nil || r.TLS == nil || len(r.TLS.VerifiedChains) == 0 ||
		r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil {
		return ""
	}
	if FromOtherOrigin(r) {
		return ""
	}
	return g.UserOf(r.TLS.VerifiedChains[0][0])
}
