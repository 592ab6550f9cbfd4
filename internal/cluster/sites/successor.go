package sites

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.etcd.io/raft/v3/tracker"

	"pando/internal/member"
	"pando/internal/network/peer"
	"pando/store"
)

// askBeforeStop is how long a leader that is stopping waits for the others' health. Writes continue
// meanwhile.
const askBeforeStop = 500 * time.Millisecond

// Health asks other members how they are.
type Health interface {
	// FitToLead reports whether a member has applied an entry, and knows no reason not to lead.
	FitToLead(ctx context.Context, m store.Member, applied uint64) bool
}

// Successor returns the voter to which a leader should hand over before it stops: a healthy one, and
// one without --avoid-leadership if possible. It returns 0 if it finds none, or if no member has that flag.
func Successor(ctx context.Context, m *member.Member, health Health) uint64 {
	avoids := func(r store.Member) bool { return r.AvoidsLeadership }
	if !slices.ContainsFunc(m.View().Members(), avoids) {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, askBeforeStop)
	defer cancel()
	successor, _ := firstFit(ctx, health, followers(ctx, m), 0)
	return successor.ID
}

// follower is a voter that is keeping up with this leader.
type follower struct {
	store.Member
	stored uint64 // the index of its last entry
}

// followers returns the leader's followers, longest log first. Those with
// --avoid-leadership come after all others. A member that does not lead has no followers.
func followers(ctx context.Context, m *member.Member) []follower {
	engine, err := m.Engine(ctx)
	if err != nil { // the member is stopping
		return nil
	}
	var willing, avoiding []follower
	for _, record := range m.View().Members() {
		progress := engine.Progress[record.ID]
		switch {
		case record.ID == engine.ID || progress.IsLearner || progress.State != tracker.StateReplicate:
		case record.AvoidsLeadership:
			avoiding = append(avoiding, follower{record, progress.Match})
		default:
			willing = append(willing, follower{record, progress.Match})
		}
	}
	longestFirst := func(a, b follower) int { return cmp.Compare(b.stored, a.stored) }
	slices.SortStableFunc(willing, longestFirst)
	slices.SortStableFunc(avoiding, longestFirst)
	return append(willing, avoiding...)
}

// firstFit asks all candidates at once, and returns the first that has applied an entry and is fit to lead.
func firstFit(ctx context.Context, health Health, candidates []follower, applied uint64) (store.Member, bool) {
	fit := peer.Each(candidates, func(f follower) bool { return health.FitToLead(ctx, f.Member, applied) })
	i := slices.Index(fit, true)
	if i < 0 {
		return store.Member{}, false
	}
	return candidates[i].Member, true
}
