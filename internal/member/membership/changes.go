package membership

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/host"
	"pando/internal/member"
	"pando/internal/member/outcome"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
)

// Etcd3 is the way to a leader that may be an etcd 3.
type Etcd3 interface {
	// AskToPromote has the leader promote a learner. Its refusals are of package outcome.
	AskToPromote(ctx context.Context, leader, learner uint64, token string) error
}

// Changes changes the membership of a member's cluster. Any goroutine may call its methods. They
// return when the member's View shows the change, or after its request timeout. Only the member's own
// removal may never show.
type Changes struct {
	m     *member.Member
	peers peer.Network
	etcd3 Etcd3
}

// NewChanges begins to answer the changes that other members hand over.
func NewChanges(m *member.Member, peers peer.Network, etcd3 Etcd3) *Changes {
	cs := &Changes{m, peers, etcd3}
	route.Handle(peers, cs.answer)
	return cs
}

// AddMember adds a member, which votes as soon as it has caught up.
func (cs *Changes) AddMember(ctx context.Context, peerURLs []string) (store.Member, error) {
	m := store.Member{ID: cs.newID(peerURLs), PeerURLs: peerURLs}
	return m, cs.carryOut(ctx, change{Method: http.MethodPost, ID: m.ID, PeerURLs: peerURLs})
}

// AddStandby adds a learner that stays one until Promote.
func (cs *Changes) AddStandby(ctx context.Context, peerURLs []string) (uint64, error) {
	id := cs.newID(peerURLs)
	return id, cs.carryOut(ctx, change{Method: http.MethodPost, ID: id, PeerURLs: peerURLs, Standby: true})
}

// newID makes an ID as etcd does, of the URLs and the time in seconds. It takes a later second where
// the ID is in use or was removed, as when a member is removed and added again at once.
func (cs *Changes) newID(peerURLs []string) uint64 {
	v := cs.m.View()
	for second := host.Now().Unix(); ; second++ {
		id := config.MemberID(peerURLs, strconv.FormatInt(second, 10))
		if _, taken := v.Member(id); !taken && !v.Removed(id) {
			return id
		}
	}
}

// UpdateMember gives a member other peer URLs.
func (cs *Changes) UpdateMember(ctx context.Context, id uint64, peerURLs []string) error {
	return cs.carryOut(ctx, change{Method: http.MethodPut, ID: id, PeerURLs: peerURLs})
}

// RemoveMember removes a member for good.
func (cs *Changes) RemoveMember(ctx context.Context, id uint64) error {
	return cs.carryOut(ctx, change{Method: http.MethodDelete, ID: id})
}

// Replacement gives the place of members that have lost their data to a new ID.
type Replacement struct {
	Old      []uint64
	New      uint64
	PeerURLs []string
	Standby  bool
	// Vacated is optional. It is called between the removals and the addition.
	Vacated func() error
}

// Replace removes the old members if they are silent, and adds the new one as a learner. Each step
// is an entry of its own, and a repeated call skips what is done.
func (cs *Changes) Replace(ctx context.Context, r Replacement) error {
	for _, id := range r.Old {
		if err := cs.RemoveIfSilent(ctx, id); err != nil {
			return err
		}
		cs.m.Log.Warn("removed a silent member, whose place a new one takes",
			zap.String("id", raft.FormatID(id)), zap.String("new-id", raft.FormatID(r.New)))
	}
	if r.Vacated != nil {
		if err := r.Vacated(); err != nil {
			return err
		}
	}
	if _, added := cs.m.View().Member(r.New); added {
		return nil
	}
	return cs.carryOut(ctx, change{Method: http.MethodPost, ID: r.New, PeerURLs: r.PeerURLs, Standby: r.Standby})
}

// RemoveIfSilent removes a member, or returns ErrMemberAnswers. One that is
// gone already counts as removed.
func (cs *Changes) RemoveIfSilent(ctx context.Context, id uint64) error {
	switch err := cs.carryOut(ctx, change{Method: http.MethodDelete, ID: id, IfSilent: true}); {
	case errors.Is(err, ErrMemberAnswers), errors.Is(err, errLastMember): // the last one leads
		return ErrMemberAnswers
	case err != nil && outcome.KindOf(err) != outcome.RemovedMember:
		return fmt.Errorf("removing member %x: %w", id, err)
	}
	return nil
}

const (
	// promotionPause is the time between two attempts to promote a learner, and promotionPatience
	// how long it may take to catch up before the client is told to try again.
	promotionPause    = 50 * time.Millisecond
	promotionPatience = 3 * time.Second
)

// Promote returns when a learner votes. token is the client's, which an etcd that leads checks again.
func (cs *Changes) Promote(ctx context.Context, id uint64, token string) error {
	if err := cs.m.ReadBarrier(ctx); err != nil {
		return err
	}
	if cs.m.IsReplica(id) {
		return errChosenVoters
	}
	// The leader may have promoted the member unasked. A script that adds, starts and promotes it
	// must not fail because it came second.
	record, _ := cs.m.View().Member(id)
	expected := cs.m.IsLearner(id) || record.Role == store.RoleJoining
	for deadline := time.Now().Add(promotionPatience); ; {
		switch err := cs.carryOut(ctx, change{Method: methodPromote, ID: id, token: token}); {
		case expected && errors.Is(err, errNotLearner):
			cs.showChange(ctx)
			return nil
		case expected && slices.Contains(cs.m.Voters(), id):
			return nil
		case !errors.Is(err, errLearnerBehind), time.Now().After(deadline):
			return err
		case !wait.Sleep(ctx, promotionPause):
			return ctx.Err()
		}
	}
}

// PromoteHere makes one attempt to promote a learner, if this member leads.
func (cs *Changes) PromoteHere(ctx context.Context, learner uint64) error {
	if cs.m.Leader() != cs.m.MemberID() {
		return errMisdirected
	}
	ctx, cancel := context.WithTimeout(ctx, cs.m.RequestTimeout())
	defer cancel()
	return cs.changeHere(ctx, change{Method: methodPromote, ID: learner})
}
