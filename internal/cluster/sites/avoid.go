package sites

import (
	"context"
	"slices"
	"time"

	"go.etcd.io/raft/v3/tracker"
	"go.uber.org/zap"

	"pando/internal/cluster/peer"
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

// Health asks other members how they are.
type Health interface {
	// FitToLead reports whether a member has applied an entry, and knows no reason not to lead.
	FitToLead(ctx context.Context, m store.Member, applied uint64) bool
}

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
	_, goal := a.followers(ctx, 0)
	explained := false
	for pause := lookEvery; ; {
		select {
		case <-time.After(pause):
		case <-ended:
			return
		case <-ctx.Done():
			return
		}
		var candidates []store.Member
		reached := goal
		candidates, goal = a.followers(ctx, reached)
		fit := peer.Each(candidates, func(c store.Member) bool { return a.health.FitToLead(ctx, c, reached) })
		pause = lookEvery
		if i := slices.Index(fit, true); i >= 0 {
			a.offer(ctx, candidates[i])
			pause += m.Config.Election // raft gives the offer up by then, and writes continue
		} else if !explained && len(m.Voters()) > 1 {
			explained = true
			m.Log.Info("this member leads despite --avoid-leadership, until a voter without that flag " +
				"is healthy and has caught up")
		}
	}
}

// followers returns the voters that may be offered the leadership now and have stored the entry at
// goal. It also returns the commit index, which is the goal of the next look.
func (a *Avoider) followers(ctx context.Context, goal uint64) (found []store.Member, commit uint64) {
	engine, err := a.member.Engine(ctx)
	if err != nil { // the member is stopping
		return nil, goal
	}
	for _, record := range a.member.View().Members() {
		progress, last := engine.Progress[record.ID], a.offers[record.ID]
		willing := record.ID != engine.ID && !record.AvoidsLeadership && time.Since(last.at) >= last.pause
		follows := progress.State == tracker.StateReplicate && progress.Match >= goal
		if willing && follows && !progress.IsLearner {
			found = append(found, record)
		}
	}
	return found, engine.GetCommit()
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
