package v3db

import (
	"context"
	"maps"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	// CurrentEvery is how often a member that keeps up calls Database.CurrentAt.
	CurrentEvery = time.Second
	// defaultTokenTTL is that of etcd's store.
	defaultTokenTTL = 5 * time.Minute
	// tokenGrace is by how much etcd's store, which looks once a second, lets a token outlive its TTL.
	tokenGrace = time.Second
)

// lifetimes ends the simple tokens that etcd's store keeps for too long. That store counts from the
// moment at which it applies a login, and renews a token that has expired while the process was frozen.
//
// Two things date a login: the clock of its proposer, and the last time at which this member was up
// to date without it. The later one counts. So clocks matter only to a member that has lagged.
//
// Any goroutine may use it.
type lifetimes struct {
	ttl time.Duration

	mu      sync.Mutex
	current time.Time            // see CurrentAt; zero if nobody calls that
	used    map[string]time.Time // by secret
	swept   time.Time
}

// StampLogin puts the time into a login's header. No program reads the revision there: a login has no caller.
func StampLogin(h *pb.RequestHeader) { h.AuthRevision = uint64(time.Now().UnixMilli()) }

// CurrentAt says that all entries which were committed before a time have been applied. Any
// goroutine may call it.
func (d *Database) CurrentAt(t time.Time) {
	d.lifetimes.mu.Lock()
	defer d.lifetimes.mu.Unlock()
	d.lifetimes.current = t
}

// KeepToken counts the token in a stream's context as used until release is called. A stream cannot
// change its token, so a new login would not help its client. Signed tokens still expire, and no token
// that has ended comes back. Any goroutine may call KeepToken.
func (d *Database) KeepToken(ctx context.Context, token string) (release func()) {
	if _, simple := secretOf(token); !simple {
		return func() {}
	}
	var mu sync.Mutex // guards timer, which is nil after release
	var timer *time.Timer
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(0, func() { // a goroutine would cost each idle stream a stack
		mu.Lock()
		defer mu.Unlock()
		if timer == nil {
			return
		}
		if d.Users().Enabled() {
			_, _ = d.auth.AuthInfoFromCtx(ctx) // the stream's next request reports a token that has ended
		}
		timer.Reset(d.lifetimes.ttl / 3)
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		timer.Stop()
		timer = nil
	}
}

// begin is called before a login is applied. A member that is starting has only the clocks to go by.
func (l *lifetimes) begin(secret string, h *pb.RequestHeader, starting bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.swept) > tokenGrace {
		l.swept = now
		maps.DeleteFunc(l.used, func(_ string, used time.Time) bool { return l.expired(used) })
	}
	var age time.Duration
	stamped := time.UnixMilli(int64(h.GetAuthRevision())) // 1970 from etcd and earlier releases
	if starting {
		age = now.Sub(stamped).Abs() // a clock that is not set yet must not revive tokens
	} else if !l.current.IsZero() {
		age = max(0, min(now.Sub(l.current)-2*CurrentEvery, now.Sub(stamped)))
	}
	l.used[secret] = now.Add(-age)
}

// renew notes the use of a token. It returns false if the token has expired or is unknown.
func (l *lifetimes) renew(secret string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.expired(l.used[secret]) {
		return false
	}
	l.used[secret] = time.Now()
	return true
}

func (l *lifetimes) expired(used time.Time) bool { return time.Since(used) > l.ttl+tokenGrace }
