package clock

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
)

const (
	// interval is the time between two rounds while all is well.
	interval = 2 * time.Second
	// callTimeout bounds a call, and with it the error of an answer.
	callTimeout = 2 * time.Second
	// patience is how long rounds may fail before a member makes do with the time that it has.
	patience = 3 * time.Second
	// The pause after a failed round grows between these bounds.
	shortestPause, longestPause = 2 * time.Millisecond, 500 * time.Millisecond
)

// Member is what a Clock needs of a *member.Member.
type Member interface {
	Ready() <-chan struct{}
	Status() raft.Status
	Voters() []uint64
	LeadsIn() uint64
	WatchLeader() (leader uint64, changed <-chan struct{})
	CatchUp(context.Context) bool
	RequestTimeout() time.Duration
	WhyNoWrite(began time.Time) error
}

// Options connect a Clock to its member.
type Options struct {
	Member    Member
	Store     *store.Store
	Peers     peer.Network
	Connected func(member uint64) bool
	Log       *zap.Logger
}

var route = peer.Route[question, reading]{Path: "/pando/time", Reuse: peer.Kept}

// Start begins to answer the other members. It comes before Run and Await.
func (c *Clock) Start(o Options) {
	c.o = o
	route.Handle(o.Peers, func(_ context.Context, q question) (r reading, _ error) {
		if q.Term > o.Member.Status().Term { // only a leader that raft knows may drop the time
			q.version = version{}
		}
		c.update(func(s *state) { r = s.reply(q, o.Member.LeadsIn()) })
		if q.Stamping && !r.Leads {
			c.want()
		} else if q.Term != 0 && r.Trust != sure {
			c.askForRound()
		}
		return r, nil
	})
}

// Run keeps the time until ctx ends.
func (c *Clock) Run(ctx context.Context) {
	wait.For(ctx, c.o.Member.Ready()) // the voters and the TTLs have to be known
	for ctx.Err() == nil {
		leader, changed := c.o.Member.WatchLeader()
		reign, end := context.WithCancel(ctx)
		var rounds sync.WaitGroup
		if leader != 0 {
			rounds.Go(func() { c.runUnder(reign, leader) })
		}
		wait.For(ctx, changed)
		end()
		rounds.Wait()
	}
}

// runUnder makes rounds while one member leads.
func (c *Clock) runUnder(ctx context.Context, leader uint64) {
	var failing time.Duration
	for warned := false; ctx.Err() == nil; {
		began := time.Now()
		settled := c.round(ctx, leader, failing >= patience)
		c.update(func(*state) {
			close(c.changed)
			c.changed = make(chan struct{})
		})
		if !settled {
			wait.Sleep(ctx, min(max(failing/4, shortestPause), longestPause))
			failing += time.Since(began)
			continue
		}
		if c.Differs() && !warned {
			c.o.Log.Warn("this member's clock differs from the cluster's time, by which TTLs are counted",
				zap.Duration("ahead by", c.Ahead().Round(time.Millisecond)))
		}
		failing, warned = 0, c.Differs()
		wait.SleepUnless(ctx, wait.UntilBeat(interval), c.wake)
	}
}

// round reports whether it has settled the time.
func (c *Clock) round(ctx context.Context, leader uint64, overdue bool) (settled bool) {
	m, wanted, answered := c.o.Member, c.wanted.Swap(false), false
	if term := m.LeadsIn(); term != 0 {
		settled, answered = c.lead(ctx, term, wanted || overdue)
	} else if leader != m.Status().MemberID {
		settled, answered = c.follow(ctx, leader, wanted)
	}
	if settled || answered || ctx.Err() != nil {
		return settled
	}
	// Raft's connections outlast much that stops a call, such as an expired certificate.
	if !overdue && c.update(func(*state) {}).Trust != sure || !m.CatchUp(ctx) {
		return false
	}
	c.update(func(s *state) { s.insist(m.LeadsIn()) })
	return true
}

// ask returns nil for a member that runs etcd or an older release.
func (c *Clock) ask(ctx context.Context, id uint64, q question) (*answer, error) {
	connected := c.o.Connected(id) // a member that does not know this one answers 404, too
	sent := c.instantOf(host.Now())
	r, err := route.Call(ctx, c.o.Peers, id, callTimeout, q)
	if connected && peer.StatusOf(err) == http.StatusNotFound {
		return nil, nil
	}
	return &answer{r, sent.mono, c.instantOf(host.Now()).mono}, err
}

// follow is the round of a follower.
func (c *Clock) follow(ctx context.Context, leader uint64, stamping bool) (settled, answered bool) {
	began := c.instantOf(host.Now())
	a, err := c.ask(ctx, leader, question{Stamping: stamping})
	if err != nil {
		return false, false
	}
	c.update(func(s *state) {
		if a == nil {
			s.useWall(unknown)
			settled = true
		} else if !s.now.jumpedSince(began) {
			settled = s.follow(*a)
		}
	})
	return settled, true
}

// lead is the round of the leader. answered says that a quorum has.
func (c *Clock) lead(ctx context.Context, term uint64, urgent bool) (settled, answered bool) {
	m, before := c.o.Member, c.update(func(*state) {})
	voters, routine := m.Voters(), before.leads == term
	v := survey{term: term, quorum: len(voters)/2 + 1, answers: []answer{before.ownAnswer()}, urgent: urgent}
	others := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool {
		return id == m.Status().MemberID || routine && !c.o.Connected(id)
	})
	ask := func(ctx context.Context, id uint64) (*answer, error) {
		return c.ask(ctx, id, question{version: before.version})
	}
	for a := range peer.All(ctx, callTimeout, others, ask) {
		if a == nil {
			v.older = true
			break
		}
		v.answers = append(v.answers, *a)
		if !routine && !before.byWall && v.suffices() { // writes may be waiting
			break
		}
	}
	first, _ := c.o.Store.Expirations()
	v.first = time.Duration(first)
	after := c.update(func(s *state) {
		if ctx.Err() == nil && !s.now.jumpedSince(before.now) {
			settled = s.lead(v)
		}
	})
	by := after.base - before.base
	if before.Trust != unknown && after.Epoch != before.Epoch && by.Abs() > tolerance {
		c.o.Log.Warn("the cluster's time has stepped to the clocks of a quorum: running TTLs change by as much",
			zap.Duration("step", by.Round(time.Millisecond)))
	}
	return settled, len(v.answers) >= v.quorum
}
