package clock

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"pando/internal/host"
	"pando/internal/member/outcome"
	"pando/internal/wait"
)

// Clock is the agreed time on one member. Any goroutine may call its methods. A nil Clock is the
// host's wall clock.
type Clock struct {
	o       Options // set by Start
	life    context.Context
	started time.Time
	state   atomic.Pointer[state] // never changed once it is stored
	wanted  atomic.Bool           // a write waits for the time
	wake    chan struct{}         // capacity 1: asks for a round
	mu      sync.Mutex            // held to replace state and changed
	changed chan struct{}         // closed at the end of each round
}

// New returns a Clock that knows only the host's time. ctx ends when the member begins to stop.
func New(ctx context.Context) *Clock {
	c := &Clock{
		life: ctx, started: time.Now(), wake: make(chan struct{}, 1), changed: make(chan struct{}),
	}
	c.state.Store(&state{})
	c.update(func(*state) {})
	return c
}

// year2000 is added to a clock that was never set: an earlier expiration makes a key permanent.
const year2000 = 946684800 * time.Second

func (c *Clock) instantOf(local time.Time) instant {
	wall, mono := host.Clocks(local, c.started)
	if wall < year2000 {
		wall += year2000
	}
	return instant{wall, mono}
}

// update changes the state, and returns the new one.
func (c *Clock) update(change func(*state)) *state {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := *c.state.Load()
	s.observe(c.instantOf(host.Now()))
	change(&s)
	c.state.Store(&s)
	return &s
}

func (c *Clock) askForRound() {
	wait.Signal(c.wake)
}

// At returns the agreed time for a recent result of host.Now, and whether a TTL may begin at it.
// It takes no lock and reads no clock.
func (c *Clock) At(local time.Time) (agreed time.Time, mayStamp bool) {
	if c == nil {
		return local, true
	}
	t, mayStamp := c.state.Load().at(c.instantOf(local))
	return time.Unix(0, int64(t)), mayStamp
}

// Now returns the time by which TTLs are shown.
func (c *Clock) Now() time.Time {
	now, _ := c.At(host.Now())
	return now
}

// Await returns the time at which a TTL begins. If the member has to learn it first, Await takes
// as long as a write may, and fails like one.
func (c *Clock) Await(ctx context.Context) (time.Time, error) {
	if now, ok := c.At(host.Now()); ok {
		return now, nil
	}
	m, began := c.o.Member, time.Now()
	ctx, cancel := context.WithTimeout(ctx, m.RequestTimeout())
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	for {
		var changed <-chan struct{}
		c.update(func(*state) { changed = c.changed })
		if now, ok := c.At(host.Now()); ok {
			return now, nil
		}
		c.want()
		if m.Status().DiskFull || !wait.For(ctx, changed) {
			break
		}
	}
	if c.life.Err() != nil {
		return time.Time{}, outcome.ErrStopped
	}
	return time.Time{}, m.WhyNoWrite(began)
}

func (c *Clock) want() {
	c.wanted.Store(true)
	c.askForRound()
}

// Leading returns the time by which the leader of a term ends TTLs, once it has settled that.
func (c *Clock) Leading(term uint64) (now time.Time, settled bool) {
	if c == nil {
		return host.Now(), true
	}
	s := c.update(func(*state) {})
	if s.leads != term {
		c.askForRound()
	}
	return time.Unix(0, int64(s.time())), s.leads == term
}

// Ahead is how far the host's clock is ahead of the agreed time.
func (c *Clock) Ahead() time.Duration {
	local := host.Now()
	agreed, _ := c.At(local)
	return local.Sub(agreed)
}

// Differs reports whether the host's clock disagreed with the agreed time in the last round.
func (c *Clock) Differs() bool {
	if c == nil {
		return false
	}
	s := c.state.Load()
	return (s.now.wall - s.time()).Abs() > tolerance
}
