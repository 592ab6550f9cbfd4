package member

import (
	"cmp"
	"context"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/voters"
	"pando/internal/host/wait"
	"pando/internal/member/outcome"
)

// ClusterID is the cluster's ID.
func (m *Member) ClusterID() uint64 { return m.Status().ClusterID }

// MemberID is this member's ID.
func (m *Member) MemberID() uint64 { return m.Status().MemberID }

// Leader is the leader's ID, 0 if none is known.
func (m *Member) Leader() uint64 { return m.Status().Leader }

// WatchLeader returns the leader, and a channel that is closed when there is another, or none.
func (m *Member) WatchLeader() (leader uint64, changed <-chan struct{}) { return m.observer.watch() }

// LeadsIn returns the term in which this member leads and hears from a quorum, or 0.
func (m *Member) LeadsIn() uint64 {
	if st := m.Status(); st.Leader == st.MemberID && !st.OutOfTouch {
		return st.Term
	}
	return 0
}

// ProposeAsLeader is Propose for what only the leader of a term may say.
func (m *Member) ProposeAsLeader(ctx context.Context, term, id uint64, data []byte) (any, error) {
	result, err := m.ProposeInTerm(ctx, term, id, data, m.RequestTimeout())
	return result, fromEngine(err)
}

// Resign gives the leadership away if this member has it, so that the others need no election.
func (m *Member) Resign(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, m.Config.Election)
	defer cancel()
	return fromEngine(m.HandOver(ctx))
}

// MoveLeader is Resign in favour of one member.
func (m *Member) MoveLeader(ctx context.Context, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, m.RequestTimeout())
	defer cancel()
	if err := m.HandOverTo(ctx, to); err != nil || m.Leader() != m.MemberID() {
		return fromEngine(err)
	}
	return outcome.New(outcome.InDoubt, timedOut+", possibly due to connection lost")
}

// Quarantine ends the v2 watches and gives the leadership away, until ctx ends. The engine keeps
// the member from becoming the leader again.
func (m *Member) Quarantine(ctx context.Context) {
	m.Store.StopWatches()
	defer m.Store.Hub().Resume()
	for ctx.Err() == nil {
		if leader, changed := m.WatchLeader(); leader != m.MemberID() {
			wait.For(ctx, changed)
			continue
		}
		if err := m.Resign(ctx); err != nil {
			m.Log.Debug("the leadership was not handed over, will retry", zap.Error(err))
		}
		wait.Sleep(ctx, m.Config.Heartbeat)
	}
}

// votingPolicy is how the leader of a self-managed cluster chooses the voters. The stored settings
// count, so that their number does not change with the leader.
func (m *Member) votingPolicy() voters.Policy {
	stored, given := m.View().Voting(), m.Config.Voting
	return voters.Policy{
		Voters:       cmp.Or(stored.Voters, given.Voters, config.DefaultVoters),
		ReplaceAfter: cmp.Or(stored.ReplaceAfter, given.ReplaceAfter, config.DefaultReplaceAfter),
	}
}
