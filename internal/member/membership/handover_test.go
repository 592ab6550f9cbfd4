package membership

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"pando/internal/member/outcome"
	"pando/internal/network/peer"
	"pando/test/harness/inprocess"
)

const membersPath = "/pando/members"

// pair returns a leader, and the Changes of its follower.
func pair(t *testing.T) (*inprocess.Member, *Changes) {
	leader := inprocess.Serving(t)
	NewChanges(leader.Member, leader.Peers, nil)
	follower := leader.Join(2)
	return leader, NewChanges(follower.Member, follower.Peers, nil)
}

func TestFollowerHandsOver(t *testing.T) {
	leader, cs := pair(t)
	ctx := t.Context()
	inprocess.Must(t, cs.carryOut(ctx, change{Method: http.MethodPost, ID: 3, PeerURLs: inprocess.URLs(3)}))
	if !leader.IsLearner(3) {
		t.Error("the leader lacks the new member")
	}
	inprocess.Refused(t, cs.carryOut(ctx, change{Method: http.MethodPost, ID: 3, PeerURLs: inprocess.URLs(4)}), outcome.IDExists, "ID exists")
	inprocess.Refused(t, cs.UpdateMember(ctx, 3, inprocess.URLs(1)), outcome.PeerURLExists, "peerURL exists")
	inprocess.Refused(t, cs.RemoveMember(ctx, 1), outcome.LastMember, "the last member")
	inprocess.Must(t, cs.RemoveMember(ctx, 3))
	inprocess.Refused(t, cs.RemoveMember(ctx, 3), outcome.RemovedMember, "permanently removed: 3")
}

// TestLostAnswer: the leader refuses the repeat of a change that it has made, and the client succeeds.
func TestLostAnswer(t *testing.T) {
	leader, cs := pair(t)
	var asked []string
	answer := leader.Peers.Route(membersPath)
	leader.Peers.Handle(membersPath, func(ctx context.Context, question []byte) (int, []byte) {
		asked = append(asked, string(question))
		if status, text := answer(ctx, question); status != http.StatusNoContent {
			return status, text
		}
		return http.StatusServiceUnavailable, nil
	})
	inprocess.Must(t, cs.carryOut(t.Context(), change{Method: http.MethodPost, ID: 3, PeerURLs: inprocess.URLs(3)}))
	inprocess.Must(t, cs.RemoveMember(t.Context(), 3))
	const add, remove = `{"method":"POST","id":3,"peerURLs":["https://m3.invalid:2380"]}`, `{"method":"DELETE","id":3}`
	if !slices.Equal(asked, []string{add, add, remove, remove}) {
		t.Errorf("the leader was asked %q", asked)
	}
}

func TestAnswersAreThoseOfRelease11(t *testing.T) {
	leader, cs := pair(t)
	for _, c := range [][2]string{
		{`{"method":"POST","id":3,"peerURLs":["https://m3.invalid:2380"],"standby":true}`, `204 `},
		{`{"method":"PROMOTE","id":3}`, `409 {"message":"the learner has not caught up with the leader"}`},
		{`{"method":"PROMOTE","id":1}`, `409 {"message":"the member is not a learner"}`},
		{`{"method":"DELETE","id":3}`, `204 `},
		{`{"method":"DELETE","id":3}`, `410 {"message":"Member permanently removed: 3"}`},
		{`{"method":"DELETE","id":10}`, `404 {"message":"No such member: a"}`},
		{`{"method":"GET"}`, `400 {"message":"no membership change"}`},
	} {
		status, text := leader.Peers.Route(membersPath)(t.Context(), []byte(c[0]))
		if got := fmt.Sprintf("%d %s", status, text); got != c[1] {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
	if _, err := cs.answer(t.Context(), change{Method: http.MethodDelete, ID: 2}); peer.StatusOf(err) != 421 {
		t.Errorf("a follower answers %#v", err)
	}
}

// TestTextsOfRelease11: members know these refusals by their text alone.
func TestTextsOfRelease11(t *testing.T) {
	for text, want := range map[string]*outcome.Error{
		"etcdserver: ID exists":                                            errIDExists,
		"etcdserver: peerURL exists":                                       errPeerURLExists,
		"etcdserver: too many learner members in cluster":                  errSecondLearner,
		"the member is not a learner":                                      errNotLearner,
		"the learner has not caught up with the leader":                    errLearnerBehind,
		"the member still answers":                                         ErrMemberAnswers,
		"the cluster has 32 members, which is the limit: remove one first": ErrTooManyMembers,

		"the last member of a cluster cannot be removed: its data would be lost. " +
			"To give the data up, stop the member and remove its data directory": errLastMember,
	} {
		sent := peer.Refusal{Status: http.StatusConflict, Message: text}
		if decodeRefusal(&sent) != want || *encodeRefusal(want) != sent {
			t.Errorf("%q has become %q", text, want)
		}
	}
}
