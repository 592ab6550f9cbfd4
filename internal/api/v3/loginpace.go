package v3

import (
	"context"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// A user may log in loginBurst times at once, and then loginsPerSecond times a second. The burst
	// covers a fleet of clients that share a user and start together.
	loginsPerSecond, loginBurst = 100, 5000
	// loginPatience is the longest wait for a turn.
	loginPatience = 5 * time.Second
)

// loginPace bounds the tokens of each user, because every member keeps a token in memory until it
// expires. Only logins with the right password count, so nobody else can slow a user down.
type loginPace struct {
	mu    sync.Mutex
	users map[string]*rate.Limiter // those who have logged in recently
}

// wait returns when it is the user's turn. It fails at once if that would take too long.
func (p *loginPace) wait(ctx context.Context, user string) error {
	ctx, cancel := context.WithTimeout(ctx, loginPatience)
	defer cancel()
	return p.limiterOf(user).Wait(ctx)
}

func (p *loginPace) limiterOf(user string) *rate.Limiter {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users == nil {
		p.users = map[string]*rate.Limiter{}
	}
	if p.users[user] == nil {
		maps.DeleteFunc(p.users, func(_ string, l *rate.Limiter) bool { return l.Tokens() >= loginBurst })
		p.users[user] = rate.NewLimiter(loginsPerSecond, loginBurst)
	}
	return p.users[user]
}
