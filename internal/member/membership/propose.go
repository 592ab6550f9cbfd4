package membership

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/logging"
	"pando/internal/member/outcome"
	"pando/raft"
	"pando/raft/voters"
	"pando/store"
)

// describe says what a change has done to a member.
func (c change) describe(name string) string {
	urls := strings.Join(c.PeerURLs, ",")
	switch c.Method {
	case http.MethodPost:
		return "added a member at " + urls
	case http.MethodPut:
		return "changed the peer URLs of " + name + " to " + urls
	case http.MethodDelete:
		return "removed " + name + " from the cluster"
	}
	return "promoted " + name + " to voter"
}

// changeHere carries out a change if this member leads.
func (cs *Changes) changeHere(ctx context.Context, c change) error {
	known, _ := cs.m.View().Member(c.ID) // a removal takes the name away
	err := cs.propose(ctx, c)
	switch {
	case err == nil:
		cs.m.Log.Info(c.describe(cmp.Or(known.Name, "a member")), zap.String("id", raft.FormatID(c.ID)), logging.MarkRoutine)
		return nil
	case errors.Is(err, raft.ErrChangeInvalid):
		return cs.whyInvalid(c)
	case errors.Is(err, raft.ErrLastMember):
		return errLastMember
	case errors.Is(err, raft.ErrLearnerBehind):
		return errLearnerBehind
	case errors.Is(err, raft.ErrNoLearners):
		return errNoLearners
	case errors.Is(err, raft.ErrMemberAnswers):
		return ErrMemberAnswers
	case errors.As(err, new(*raft.UnsafeError)):
		return outcome.New(outcome.Conflict, err.Error())
	case errors.Is(err, raft.ErrTooManyRequests):
		return errTooManyChanges
	case errors.Is(err, raft.ErrStopped):
		return outcome.ErrStopped
	case errors.Is(err, raft.ErrInDoubt):
		return errors.Join(errNoAnswer, err)
	}
	return err
}

// propose puts a change into the log.
func (cs *Changes) propose(ctx context.Context, c change) error {
	if cs.m.Compat.Etcd3() != "" {
		return cs.proposeAsEtcd3(ctx, c)
	}
	member := config.MemberContext(c.ID, "", c.PeerURLs)
	if c.Standby || cs.m.IsStandby(c.ID) {
		member = store.StandbyContext(c.ID, c.PeerURLs)
	}
	node := cs.m.AsOf(c.AsOf)
	_, known := cs.m.View().Member(c.ID)
	switch {
	case c.Method == http.MethodPost && !known && cs.m.Config.SelfManaged() && len(cs.m.View().Members()) >= voters.MaxMembers:
		return ErrTooManyMembers
	case c.Method == http.MethodDelete && c.IfSilent:
		return node.RemoveIfSilent(ctx, c.ID)
	case c.Method == http.MethodDelete:
		return node.ChangeMembership(ctx, raft.RemoveMember, c.ID, nil)
	case c.Method == http.MethodPut:
		return node.ChangeMembership(ctx, raft.UpdateMember, c.ID, member)
	case c.Method == methodPromote:
		return node.Promote(ctx, c.ID)
	case c.Standby:
		return node.AddStandby(ctx, c.ID, member)
	}
	return node.ChangeMembership(ctx, raft.AddLearner, c.ID, member)
}

// proposeAsEtcd3 is propose in the form in which etcd 3 writes a change: a new member votes at once
// unless it is asked for as a learner, and only a client promotes one.
func (cs *Changes) proposeAsEtcd3(ctx context.Context, c change) error {
	node, learners := cs.m.AsOf(c.AsOf), cs.m.Learners()
	member := config.MemberContext(c.ID, "", c.PeerURLs)
	switch {
	case cs.m.Compat.BesideOldEtcd() && (c.Standby || c.Method == methodPromote):
		return errOldEtcdLearner
	case c.Method == http.MethodDelete && slices.Equal(cs.m.Voters(), []uint64{c.ID}):
		return raft.ErrLastMember // an etcd that leads would take it, and end
	case c.Method == http.MethodDelete:
		return node.ChangeMembership(ctx, raft.RemoveMember, c.ID, nil)
	case c.Method == http.MethodPut && slices.Contains(learners, c.ID):
		return errLearnerURLs
	case c.Method == http.MethodPut:
		return node.ChangeMembership(ctx, raft.UpdateMember, c.ID, member)
	case c.Method == methodPromote && cs.m.Leader() == cs.m.MemberID():
		return node.PromoteAsEtcd3(ctx, c.ID, store.Etcd3PromotionContext(c.ID))
	case c.Method == methodPromote:
		return cs.askToPromote(ctx, c)
	case c.Standby && len(learners) > 0 && !slices.Contains(learners, c.ID):
		return errSecondLearner
	case c.Standby:
		return node.AddStandby(ctx, c.ID, store.Etcd3LearnerContext(c.ID, c.PeerURLs))
	}
	return node.ChangeMembership(ctx, raft.AddVoter, c.ID, member)
}

// askToPromote hands a promotion to the leader, which alone knows whether the learner has caught up.
func (cs *Changes) askToPromote(ctx context.Context, c change) error {
	leader := cs.m.Leader()
	if leader == 0 {
		return errMisdirected
	}
	err := cs.etcd3.AskToPromote(ctx, leader, c.ID, c.token)
	switch kind := outcome.KindOf(err); {
	case err == nil:
		cs.showChange(ctx)
	case kind == outcome.LearnerBehind:
		return errLearnerBehind
	case kind != 0:
		return cs.whyInvalid(c)
	case cs.m.Leader() != leader:
		return errors.Join(errNoAnswer, err)
	}
	return err
}

// whyInvalid finds out why a change was refused when it was applied. The View shows
// the moment after it (docs/dev/spec/cluster.md, section 2).
func (cs *Changes) whyInvalid(c change) error {
	v := cs.m.View()
	_, known := v.Member(c.ID)
	switch {
	case known && c.Method == methodPromote:
		return errNotLearner
	case v.Removed(c.ID) && (c.Method == http.MethodDelete || c.Method == methodPromote):
		return outcome.New(outcome.RemovedMember, "Member permanently removed: "+raft.FormatID(c.ID))
	case v.Removed(c.ID):
		return errors.New("the member was removed, and its ID cannot be used again")
	case known && c.Method == http.MethodPost:
		return errIDExists
	case !known && c.Method != http.MethodPost:
		return outcome.New(outcome.UnknownMember, "No such member: "+raft.FormatID(c.ID))
	}
	return errPeerURLExists
}

// isStrict reports whether --strict-reconfig-check would let a change through. In a self-managed
// cluster it lets all through, because only members that have started vote.
func (cs *Changes) isStrict(c change) bool {
	switch c.Method {
	case http.MethodPost:
		return c.Standby || cs.m.Config.SelfManaged() || cs.startedAreQuorum(0, 1)
	case http.MethodDelete:
		return cs.m.IsStandby(c.ID) || cs.m.Config.SelfManaged() || cs.startedAreQuorum(c.ID, 0)
	}
	return true
}

// startedAreQuorum applies etcd's strict check: enough members have ever been
// started, without the one to be removed and with so many new ones. A lone member may
// always be joined by a second. Standbys do not count.
func (cs *Changes) startedAreQuorum(without uint64, more int) bool {
	all, started := more, 0
	for _, m := range cs.m.View().Members() {
		if m.ID == without || cs.m.IsStandby(m.ID) {
			continue
		}
		all++
		if m.Name != "" {
			started++
		}
	}
	return started > all/2 || more == 1 && all == 2 && started == 1
}
