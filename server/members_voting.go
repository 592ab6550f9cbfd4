package server

import (
	"cmp"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/voters"
	"pando/store"
)

// In a self-managed cluster every member joins as a learner, and the leader chooses the voters
// (raft.Config.Voting). The learners are read replicas: they serve clients like any follower.

// awaitMembers is transport.Config.AwaitMembers. Only where the peer port demands the cluster's own
// certificates is every stranger a member that the log will name soon.
func awaitMembers(cfg *config.Config) time.Duration {
	if !cfg.SelfManaged() {
		return 0
	}
	return 3 * time.Second
}

// voting is raft.Config.Voting: nil unless the cluster is self-managed. The stored settings count,
// so that the number of voters does not change with the leader.
func (s *server) voting() func() voters.Policy {
	if !s.cfg.SelfManaged() {
		return nil
	}
	return func() voters.Policy {
		stored, given := s.View().Voting(), s.cfg.Voting
		return voters.Policy{
			Voters:       cmp.Or(stored.Voters, given.Voters, config.DefaultVoters),
			ReplaceAfter: cmp.Or(stored.ReplaceAfter, given.ReplaceAfter, config.DefaultReplaceAfter),
		}
	}
}

// storeVoting makes this member's --voters and --replace-after those of the cluster. It returns
// false if a write failed for good (see write).
func (s *server) storeVoting() bool {
	for _, c := range s.View().SetVoting(store.Voting(s.cfg.Voting)) {
		if !s.write(c) {
			return false
		}
		s.log.Info("changed a setting of the cluster", zap.String("record", c.Path), zap.String("value", c.Val))
	}
	return true
}

// isReplica reports whether a member is a read replica.
func (s *server) isReplica(id uint64) bool {
	return s.cfg.SelfManaged() && slices.Contains(s.node.Learners(), id) && !s.machine.Standby(id)
}

// MemberRole implements httpapi.Roles.
func (s *server) MemberRole(id uint64) string {
	switch {
	case s.isReplica(id):
		return "replica"
	case s.isStandby(id):
		return "standby"
	}
	return ""
}
