package member

import (
	"cmp"
	"context"

	"pando/config"
	"pando/internal/member/outcome"
	"pando/raft/voters"
)

// ClusterID is the cluster's ID.
func (m *Member) ClusterID() uint64 { return m.Status().ClusterID }

// MemberID is this member's ID.
func (m *Member) MemberID() uint64 { return m.Status().MemberID }

// Leader is the leader's ID, 0 if none is known.
func (m *Member) Leader() uint64 { return m.Status().Leader }

// LeadsIn returns the term in which this member has a leader's duties, or 0. It has none while it hears
// no quorum. Nor has a quarantined leader: it would decide for everybody from a state that is wrong.
func (m *Member) LeadsIn() uint64 {
	st := m.Status()
	if st.Leader == st.MemberID && !st.OutOfTouch && m.Verdict.Refusal() == nil {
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
// It prefers the successor that it is given. Without one, which is 0, any voter will do.
func (m *Member) Resign(ctx context.Context, successor uint64) error {
	ctx, cancel := context.WithTimeout(ctx, m.Config.Election)
	defer cancel()
	if err := m.HandOverTo(ctx, successor); err != nil || successor == 0 {
		return fromEngine(err)
	}
	return fromEngine(m.HandOver(ctx)) // to any voter, if this member still leads
}

// MoveLeader hands the leadership to one member.
func (m *Member) MoveLeader(ctx context.Context, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, m.RequestTimeout())
	defer cancel()
	if err := m.HandOverTo(ctx, to); err != nil || m.Leader() != m.MemberID() {
		return fromEngine(err)
	}
	return outcome.New(outcome.InDoubt, timedOut+", possibly due to connection lost")
}

// Quarantine ends the v2 watches, and refuses new ones until ctx ends. Package raft gives the
// leadership away.
func (m *Member) Quarantine(ctx context.Context) {
	m.Store.StopWatches()
	defer m.Store.Hub().Resume()
	<-ctx.Done()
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

// Stopping reports whether the member has begun to stop.
func (m *Member) Stopping() bool { return m.life.Err() != nil }
