package founding

import (
	"context"
	"slices"
	"time"

	"pando/internal/network/peer"
	"pando/raft"
	"pando/store"
	"pando/store/compat"
)

// Member is the member that needs a mark. Its log has been replayed.
type Member interface {
	View() *store.View
	Status() raft.Status
	// WatchLeader returns the leader, and a channel that is closed when that changes.
	WatchLeader() (uint64, <-chan struct{})
	ReadBarrier(ctx context.Context) error
	Do(ctx context.Context, c store.Command) (store.Result, error)
}

const (
	askTimeout = 2 * time.Second
	// The pause between two attempts doubles from the first to the last.
	firstPause, lastPause = 50 * time.Millisecond, 2 * time.Second
)

// Settle returns when the member has a durable mark, or ctx ends.
func (m *Mark) Settle(ctx context.Context, member Member, client peer.Client) {
	fresh := m.fresh() // the same in each attempt, because an earlier one may still be committed
	for pause := firstPause; ctx.Err() == nil; pause = min(2*pause, lastPause) {
		_, changed := member.WatchLeader()
		switch st := member.Status(); {
		case m.String() != "":
		case st.Leader == st.MemberID:
			m.lead(ctx, member, client, st, fresh)
		default:
			if leader, known := member.View().Member(st.Leader); known {
				m.ask(ctx, client, st, []store.Member{leader})
			}
		}
		if m.String() != "" && m.save() == nil {
			return
		}
		select {
		case <-changed:
			pause = firstPause / 2
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// lead is the leader's attempt. A lone member is its own quorum, and needs no entry.
func (m *Mark) lead(ctx context.Context, member Member, client peer.Client, st raft.Status, fresh string) {
	if member.ReadBarrier(ctx) != nil {
		return
	}
	all := member.View().Members()
	if len(all) == 1 {
		m.take(fresh)
		return
	}
	started := slices.DeleteFunc(slices.Clone(all), func(other store.Member) bool {
		return other.ID == st.MemberID || !other.Started()
	})
	if m.ask(ctx, client, st, started) && m.String() == "" {
		_, _ = member.Do(ctx, store.Command{Method: store.MethodSync, Path: entryPath(st.Term), Val: fresh})
	}
}

// ask takes the mark of any of the members that has one, and reports whether all have answered.
func (m *Mark) ask(ctx context.Context, client peer.Client, st raft.Status, members []store.Member) bool {
	var urls []string
	silent := map[uint64]bool{}
	for _, other := range members {
		silent[other.ID] = true
		if compat.Reports(other) { // no other answers a greeting
			urls = append(urls, other.PeerURLs...)
		}
	}
	for _, r := range client.GreetAll(ctx, askTimeout, urls, peer.Greeting{}) {
		if r.Cluster == st.ClusterID && silent[r.Member] {
			delete(silent, r.Member)
			m.take(r.Mark)
		}
	}
	return len(silent) == 0
}
