package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/httpapi"
	"pando/internal/host"
	"pando/internal/ports"
	"pando/raft"
	"pando/store"
)

// memberChange is a change of the membership on its way to the leader. It can be
// sent again after a doubtful end: the ID of a new member is chosen before.
type memberChange struct {
	Method   string   `json:"method"` // POST, PUT or DELETE, as on /v2/members, or methodPromote
	ID       uint64   `json:"id"`
	PeerURLs []string `json:"peerURLs,omitempty"`
	AsOf     uint64   `json:"asOf,omitempty"`     // see access.Admission.At
	Standby  bool     `json:"standby,omitempty"`  // of a POST; a leader of version 1.0 ignores it
	IfSilent bool     `json:"ifSilent,omitempty"` // of a DELETE in a self-managed cluster: see errMemberAnswers
}

// methodPromote makes a voter of a learner. A leader of version 1.0 does not know it.
const methodPromote = "PROMOTE"

// The way of a change: changeAtLeader (members_handover.go) calls changeHere, which proposes the change if
// this member leads. If another one leads, changeAtLeader hands it to that one, whose answerChange calls
// changeHere there.

// AddMember implements httpapi.Server.
func (s *server) AddMember(ctx context.Context, peerURLs []string) (store.Member, error) {
	m := store.Member{ID: s.newMemberID(peerURLs, host.Now()), PeerURLs: peerURLs}
	return m, v2MemberFailure(s.changeMembership(ctx, memberChange{Method: http.MethodPost, ID: m.ID, PeerURLs: peerURLs}))
}

// UpdateMember implements httpapi.Server.
func (s *server) UpdateMember(ctx context.Context, id uint64, peerURLs []string) error {
	return v2MemberFailure(s.changeMembership(ctx, memberChange{Method: http.MethodPut, ID: id, PeerURLs: peerURLs}))
}

// RemoveMember implements httpapi.Server.
func (s *server) RemoveMember(ctx context.Context, id uint64) error {
	return v2MemberFailure(s.changeMembership(ctx, memberChange{Method: http.MethodDelete, ID: id}))
}

// newMemberID makes the ID as the reference does, of the URLs and the time in seconds.
// It takes a later second where the ID is in use or was removed, as when a member is
// removed and added again at once.
func (s *server) newMemberID(peerURLs []string, now time.Time) uint64 {
	v := s.View()
	for second := now.Unix(); ; second++ {
		id := config.MemberID(peerURLs, strconv.FormatInt(second, 10))
		if !v.Removed(id) && !slices.ContainsFunc(v.Members(), func(m store.Member) bool { return m.ID == id }) {
			return id
		}
	}
}

// isStandby reports whether a member is a learner that waits for a client to promote it.
func (s *server) isStandby(id uint64) bool {
	return slices.Contains(s.node.Learners(), id) && s.machine.Standby(id)
}

// role is what this member publishes about its promotion.
func (s *server) role() store.Role {
	switch id := s.MemberID(); {
	case s.cfg.SelfManaged(): // a published role would outlast a promotion, and count again after a demotion
	case s.isStandby(id):
		return store.RoleStandby
	case slices.Contains(s.node.Learners(), id):
		return store.RoleJoining
	}
	return ""
}

// errNotStrict refuses what --strict-reconfig-check refuses in the reference.
var errNotStrict = errors.New("re-configuration failed due to not enough started members (--strict-reconfig-check)")

// isStrict reports whether --strict-reconfig-check would let a change through. In a self-managed
// cluster it lets all through, because only members that have started vote.
func (s *server) isStrict(c memberChange) bool {
	switch c.Method {
	case http.MethodPost:
		return c.Standby || s.cfg.SelfManaged() || s.startedAreQuorum(0, 1)
	case http.MethodDelete:
		return s.isStandby(c.ID) || s.cfg.SelfManaged() || s.startedAreQuorum(c.ID, 0)
	}
	return true
}

// startedAreQuorum applies the reference's strict check: enough members have ever been
// started, without the one to be removed and with so many new ones. A lone member may
// always be joined by a second. Standbys do not count.
func (s *server) startedAreQuorum(without uint64, more int) bool {
	all, started := more, 0
	for _, m := range s.View().Members() {
		if m.ID == without || s.isStandby(m.ID) {
			continue
		}
		all++
		if m.Name != "" {
			started++
		}
	}
	return started > all/2 || more == 1 && all == 2 && started == 1
}

// changeHere carries out a change if this member leads.
func (s *server) changeHere(ctx context.Context, c memberChange) error {
	err := s.propose(ctx, c)
	var unsafe *raft.UnsafeError
	switch {
	case err == nil:
		s.log.Info("membership changed", zap.String("method", c.Method), zap.String("id", raft.FormatID(c.ID)), zap.Strings("peer urls", c.PeerURLs))
		return nil
	case errors.Is(err, raft.ErrChangeInvalid):
		return s.whyInvalid(c)
	case errors.Is(err, raft.ErrLastMember):
		return errLastMember
	case errors.Is(err, raft.ErrLearnerBehind):
		return errLearnerBehind
	case errors.Is(err, raft.ErrNoLearners):
		return errNoLearners
	case errors.Is(err, raft.ErrMemberAnswers):
		return errMemberAnswers
	case errors.As(err, &unsafe):
		return &refusal{losesQuorum, err.Error()}
	case errors.Is(err, raft.ErrTooManyRequests):
		return errTooManyChanges
	case errors.Is(err, raft.ErrStopped):
		return httpapi.ErrStopped
	case errors.Is(err, raft.ErrInDoubt):
		return errors.Join(errNoAnswer, err)
	}
	return err
}

// propose puts a change into the log.
func (s *server) propose(ctx context.Context, c memberChange) error {
	if s.beside.Version() != "" {
		return s.proposeAsEtcd3(ctx, c)
	}
	member := config.MemberContext(c.ID, "", c.PeerURLs)
	if c.Standby || s.isStandby(c.ID) {
		member = store.StandbyContext(c.ID, c.PeerURLs)
	}
	node := s.node.AsOf(c.AsOf)
	_, known := s.View().Member(c.ID)
	switch {
	case c.Method == http.MethodPost && !known && s.cfg.SelfManaged() && len(s.View().Members()) >= ports.MaxMembers:
		return errTooManyMembers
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

// whyInvalid finds out why a change was refused when it was applied. The View shows
// the moment after it (docs/spec/cluster.md, section 2).
func (s *server) whyInvalid(c memberChange) error {
	v := s.View()
	members := v.Members()
	known := slices.ContainsFunc(members, func(m store.Member) bool { return m.ID == c.ID })
	switch {
	case known && c.Method == methodPromote:
		return errNotLearner
	case v.Removed(c.ID) && (c.Method == http.MethodDelete || c.Method == methodPromote):
		return &refusal{removedMember, "Member permanently removed: " + raft.FormatID(c.ID)}
	case v.Removed(c.ID):
		return errors.New("the member was removed, and its ID cannot be used again")
	case known && c.Method == http.MethodPost:
		return errIDExists
	case !known && c.Method != http.MethodPost:
		return &refusal{unknownMember, httpapi.NoSuchMember(raft.FormatID(c.ID)).Message}
	}
	return errPeerURLExists
}
