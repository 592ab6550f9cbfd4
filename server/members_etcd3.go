package server

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"pando/config"
	"pando/internal/cluster/etcd3"
	"pando/raft"
	"pando/store"
	v3 "pando/v3"
)

// errLearnerURLs refuses a change after which etcd 3.4 and early 3.5 forget that a member is a learner.
var errLearnerURLs = &refusal{noLearners, "while etcd is a member, a learner's peer URLs cannot change: remove it, and add it again"}

// errSecondLearner is etcd's own refusal.
var errSecondLearner = &refusal{tooManyLearners, "etcdserver: too many learner members in cluster"}

// proposeAsEtcd3 is propose in the form in which etcd 3 writes a change: a new member votes at once
// unless it is asked for as a learner, and only a client promotes one.
func (s *server) proposeAsEtcd3(ctx context.Context, c memberChange) error {
	node, learners := s.node.AsOf(c.AsOf), s.node.Learners()
	member := config.MemberContext(c.ID, "", c.PeerURLs)
	switch {
	case c.Method == http.MethodDelete && slices.Equal(s.node.Voters(), []uint64{c.ID}):
		return raft.ErrLastMember // an etcd that leads would take it, and end
	case c.Method == http.MethodDelete:
		return node.ChangeMembership(ctx, raft.RemoveMember, c.ID, nil)
	case c.Method == http.MethodPut && slices.Contains(learners, c.ID):
		return errLearnerURLs
	case c.Method == http.MethodPut:
		return node.ChangeMembership(ctx, raft.UpdateMember, c.ID, member)
	case c.Method == methodPromote && s.Leader() == s.MemberID():
		return node.PromoteAsEtcd3(ctx, c.ID, store.Etcd3PromotionContext(c.ID))
	case c.Method == methodPromote:
		return s.askToPromote(ctx, c)
	case c.Standby && len(learners) > 0 && !slices.Contains(learners, c.ID):
		return errSecondLearner
	case c.Standby:
		return node.AddStandby(ctx, c.ID, store.Etcd3LearnerContext(c.ID, c.PeerURLs))
	}
	return node.ChangeMembership(ctx, raft.AddVoter, c.ID, member)
}

// askToPromote hands a promotion to the leader, which alone knows whether the learner has caught up.
func (s *server) askToPromote(ctx context.Context, c memberChange) error {
	leader := s.Leader()
	if leader == 0 {
		return errMisdirected
	}
	switch err := s.beside.AskToPromote(ctx, leader, c.ID, v3.TokenOf(ctx)); {
	case err == nil:
		s.showChange(ctx)
		return nil
	case errors.Is(err, etcd3.ErrLearnerBehind):
		return raft.ErrLearnerBehind
	case errors.Is(err, etcd3.ErrNoMember), errors.Is(err, etcd3.ErrNotLearner):
		return raft.ErrChangeInvalid
	case s.Leader() != leader:
		return errors.Join(errNoAnswer, err)
	default:
		return err
	}
}
