package sites

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/wait"
	"pando/internal/member"
	"pando/store"
)

const (
	// lookEvery is the time between two looks for a successor. A successor has to have the entries
	// that the leader had at the look before.
	lookEvery = time.Second
	// Writes wait during an offer. So a voter that has not taken one gets no other for a while, and
	// that pause doubles from firstPause to longestPause.
	firstPause   = 10 * time.Second
	longestPause = 5 * time.Minute
)

// Avoider hands the leadership to another voter whenever this member has it.
type Avoider struct {
	member *member.Member
	health Health
	// offers has the voters that were offered the leadership and have not led since. It outlasts a
	// term, because a failed offer may cause an election that this member wins again.
	offers map[uint64]offer
}

type offer struct {
	at    time.Time
	pause time.Duration // until the next offer to the same voter
}

// NewAvoider returns an Avoider that does nothing before Run.
func NewAvoider(m *member.Member, health Health) *Avoider {
	return &Avoider{member: m, health: health, offers: map[uint64]offer{}}
}

// Run returns when ctx ends.
func (a *Avoider) Run(ctx context.Context) {
	for {
		leader, changed := a.member.WatchLeader()
		delete(a.offers, leader)
		if leader == a.member.MemberID() {
			a.handOver(ctx, changed)
		}
		if !wait.For(ctx, changed) {
			return
		}
	}
}

// handOver looks for a successor until this member's leadership has ended, or ctx ends.
func (a *Avoider) handOver(ctx context.Context, ended <-chan struct{}) {
	m := a.member
	_, goal := followers(ctx, m)
	explained := false
	for pause := lookEvery; ; {
		select {
		case <-time.After(pause):
		case <-ended:
			return
		case <-ctx.Done():
			return
		}
		candidates, commit := followers(ctx, m)
		candidates = slices.DeleteFunc(candidates, func(f follower) bool {
			last := a.offers[f.ID]
			return f.AvoidsLeadership || f.stored < goal || time.Since(last.at) < last.pause
		})
		successor, found := firstFit(ctx, a.health, candidates, goal)
		goal, pause = max(goal, commit), lookEvery
		if found {
			a.offer(ctx, successor)
			pause += m.Config.Election // raft gives the offer up by then, and writes continue
		} else if !explained && len(m.Voters()) > 1 {
			explained = true
			m.Log.Info("this member leads despite --avoid-leadership, until a voter without that flag " +
				"is healthy and has caught up")
		}
	}
}

// offer begins a handover, as move-leader does. Run sees whether the voter takes over.
func (a *Avoider) offer(ctx context.Context, to store.Member) {
	m := a.member
	a.offers[to.ID] = offer{time.Now(), min(max(2*a.offers[to.ID].pause, firstPause), longestPause)}
	m.Log.Info("handing the leadership over, because of --avoid-leadership", zap.String("to", to.Name))
	// MoveLeader repeats an offer that has timed out, which would hold up writes again.
	ctx, cancel := context.WithTimeout(ctx, m.Config.Election/2)
	defer cancel()
	if err := m.MoveLeader(ctx, to.ID); err != nil {
		m.Log.Debug("the handover is not complete yet", zap.Error(err))
	}
}
