package sites

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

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

// Avoider hands the leadership to another voter if this member has --avoid-leadership, or is out of room.
type Avoider struct {
	member *member.Member
	health Health
	// offers has the voters that were offered the leadership and have not led since. It outlasts a
	// term, because a failed offer may cause an election that this member wins again.
	offers    map[uint64]offer
	explained bool // the log says why this member still leads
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
	m := a.member
	for pause := lookEvery; ; {
		leader, changed := m.WatchLeader()
		delete(a.offers, leader)
		goal := m.Status().Applied
		select {
		case <-time.After(pause):
		case <-changed:
			a.explained, pause = false, lookEvery
			m.SetKeepsClients(false)
			continue
		case <-ctx.Done():
			return
		}
		pause = lookEvery
		offered := a.handOver(ctx, goal)
		if offered {
			pause += m.Config.Election // raft gives the offer up by then, and writes continue
		}
		m.SetKeepsClients(!offered && m.OutOfRoom())
	}
}

// reason says why this member should hand over now, or returns "". Package raft itself hands over
// when the log is full.
func (a *Avoider) reason() string {
	switch m := a.member; {
	case m.Leader() != m.MemberID() || len(m.Voters()) == 1 || m.Status().DiskFull:
		return ""
	case m.OutOfRoom():
		return "a nearly full disk"
	case m.Config.AvoidLeadership:
		return "--avoid-leadership"
	}
	return ""
}

// handOver offers the leadership to a fit voter that has applied an entry, and reports whether it has found one.
func (a *Avoider) handOver(ctx context.Context, goal uint64) bool {
	why := a.reason()
	if why == "" {
		return false
	}
	candidates := slices.DeleteFunc(followers(ctx, a.member), func(f follower) bool {
		last := a.offers[f.ID]
		unwilling := f.AvoidsLeadership && !a.member.OutOfRoom()
		return unwilling || f.stored < goal || time.Since(last.at) < last.pause
	})
	successor, found := firstFit(ctx, a.health, candidates, goal)
	if found {
		a.offer(ctx, successor, why)
	} else if !a.explained {
		a.explained = true
		a.member.Log.Info("this member leads despite " + why + ", until a better voter is healthy and has caught up")
	}
	return found
}

// offer begins a handover, as move-leader does. Run sees whether the voter takes over.
func (a *Avoider) offer(ctx context.Context, to store.Member, why string) {
	m := a.member
	a.offers[to.ID] = offer{time.Now(), min(max(2*a.offers[to.ID].pause, firstPause), longestPause)}
	m.Log.Info("handing the leadership over, because of "+why, zap.String("to", to.Name))
	// MoveLeader repeats an offer that has timed out, which would hold up writes again.
	ctx, cancel := context.WithTimeout(ctx, m.Config.Election/2)
	defer cancel()
	if err := m.MoveLeader(ctx, to.ID); err != nil {
		m.Log.Debug("the handover is not complete yet", zap.Error(err))
	}
}
