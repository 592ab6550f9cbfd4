package membership

import (
	"context"
	"errors"
	"net/http"
	"time"

	"go.uber.org/zap"

	"pando/internal/member/outcome"
	"pando/internal/monitoring/audit"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/internal/security/traffic"
	"pando/internal/wait"
	"pando/raft"
	"pando/raft/transport"
)

// route hands a change to the leader.
var route = peer.Route[change, peer.None]{Path: "/pando/members"}

// change is a change of the membership on its way to the leader. It can be
// sent again after a doubtful end: the ID of a new member is chosen before.
type change struct {
	Method   string   `json:"method"` // POST, PUT or DELETE, as on /v2/members, or methodPromote
	ID       uint64   `json:"id"`
	PeerURLs []string `json:"peerURLs,omitempty"`
	AsOf     uint64   `json:"asOf,omitempty"`     // see access.Admission.At
	Standby  bool     `json:"standby,omitempty"`  // of a POST
	IfSilent bool     `json:"ifSilent,omitempty"` // of a DELETE: see ErrMemberAnswers
	token    string   // of a promotion: see Etcd3
}

// methodPromote makes a voter of a learner.
const methodPromote = "PROMOTE"

// memberActions are what the records of membership changes call their methods.
var memberActions = map[string]string{
	http.MethodPost: audit.MemberAdd, http.MethodPut: audit.MemberUpdate,
	http.MethodDelete: audit.MemberRemove, methodPromote: audit.MemberPromote,
}

// carryOut makes a change, and lets its record in the history name the client.
func (cs *Changes) carryOut(ctx context.Context, c change) error {
	if cs.m.Config.StrictReconfig && !cs.isStrict(c) {
		return errNotStrict
	}
	refused := cs.m.Audit.ExpectMember(memberActions[c.Method], c.ID, traffic.ClientOf(ctx))
	err := cs.changeAtLeader(ctx, c)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
		refused()
	}
	return err
}

var (
	errNoAnswer    = errors.New("the leader did not report the outcome")
	errMisdirected = errors.New("the member does not lead any more")
)

// askAgain is how long to wait before a leader is looked for again.
const askAgain = 20 * time.Millisecond

// changeAtLeader proposes a change here or hands it to the leader. It tries again until the outcome
// is known or the request timeout ends.
func (cs *Changes) changeAtLeader(ctx context.Context, c change) error {
	ctx, cancel := context.WithTimeout(ctx, cs.m.RequestTimeout())
	defer cancel()
	doubtful := false // it may have been carried out already
	for {
		if err := cs.authorize(ctx, &c); err != nil {
			return err
		}
		err := cs.changeHere(ctx, c)
		if other, ok := errors.AsType[*raft.NotLeaderError](err); ok {
			err = cs.handToLeader(ctx, other.Leader, c)
		}
		switch kind := outcome.KindOf(err); {
		case doubtful && c.Method == http.MethodPost && kind == outcome.IDExists,
			doubtful && c.Method == http.MethodDelete && kind == outcome.RemovedMember:
			return nil // the first attempt has succeeded
		case errors.Is(err, errNoAnswer):
			doubtful = true
		case !errors.Is(err, errMisdirected) && !errors.Is(err, raft.ErrOvertaken):
			return err
		}
		cs.m.Log.Debug("retrying the membership change", zap.Error(err))
		if !wait.Sleep(ctx, askAgain) {
			return ctx.Err()
		}
		if wait.Closed(cs.m.Done()) {
			return outcome.ErrStopped
		}
	}
}

// authorize brings the admission of a change up to date with what is applied here.
func (cs *Changes) authorize(ctx context.Context, c *change) error {
	admission := access.AdmissionOf(ctx)
	if admission == nil {
		return nil
	}
	if now := cs.m.View().RaftIndex; admission.At < now { // a leader takes its last snapshot for a change of the rules
		if err := admission.Renew(now); err != nil {
			return err
		}
	}
	c.AsOf, admission.Proposed = admission.At, true
	return nil
}

// handToLeader lets the leader carry out a change, and waits until it shows here.
func (cs *Changes) handToLeader(ctx context.Context, leader uint64, c change) error {
	_, err := route.Call(ctx, cs.peers, leader, cs.m.RequestTimeout(), c)
	refused, _ := errors.AsType[*peer.Refusal](err)
	switch status := peer.StatusOf(err); {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil && c.Method == http.MethodDelete && c.ID == cs.m.MemberID():
		return nil // the leader answers no read of a removed member
	case err == nil:
		cs.showChange(ctx)
		return nil
	case status == http.StatusMisdirectedRequest, errors.Is(err, transport.ErrNoPeer): // the member list here is behind
		return errMisdirected
	case errors.Is(err, budget.ErrBusy):
		return errTooManyChanges
	case status == http.StatusPreconditionFailed:
		return raft.ErrOvertaken
	case status == http.StatusInternalServerError:
		return errors.New("the leader could not carry it out")
	case refused == nil || refused.Message == "":
		return errors.Join(errNoAnswer, err)
	}
	return decodeRefusal(refused)
}

// showChange waits until this member has applied what the leader has, so that the
// client finds its change here. It has been carried out in any case.
func (cs *Changes) showChange(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cs.m.Config.Election)
	defer cancel()
	if err := cs.m.ReadIndex(ctx); err != nil {
		cs.m.Log.Debug("a membership change may not show here yet", zap.Error(err))
	}
}

// answer is the leader's side of handToLeader.
func (cs *Changes) answer(ctx context.Context, c change) (none peer.None, err error) {
	if memberActions[c.Method] == "" {
		return none, &peer.Refusal{Status: http.StatusBadRequest, Message: "no membership change"}
	}
	ctx, cancel := context.WithTimeout(ctx, cs.m.RequestTimeout())
	defer cancel()
	switch err = cs.changeHere(ctx, c); {
	case err == nil:
		return none, nil
	case outcome.KindOf(err) != 0:
		return none, encodeRefusal(err)
	case errors.Is(err, raft.ErrOvertaken):
		return none, &peer.Refusal{Status: http.StatusPreconditionFailed, Message: err.Error()}
	case errors.As(err, new(*raft.NotLeaderError)):
		return none, &peer.Refusal{Status: http.StatusMisdirectedRequest, Message: err.Error()}
	}
	cs.m.Log.Warn("a membership change handed over by another member was not carried out", zap.Error(err))
	if errors.Is(err, outcome.ErrStopped) || errors.Is(err, context.Canceled) || errors.Is(err, errNoAnswer) {
		return none, &peer.Refusal{Status: http.StatusServiceUnavailable} // the other asks the next leader
	}
	return none, err
}
