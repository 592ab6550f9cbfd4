//go:build long

package lives

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/test/harness/cluster"
)

func (l *life) addMember() {
	l.join(l.membersAPI(), false)
	l.avoid(nil)
}

func (l *life) addLearner() { l.learner = l.join(v3, true) }

// membersAPI chooses the API for a membership change. With v3 passwords, etcd takes none through v2.
func (l *life) membersAPI() api {
	if runs(etcd, beside)(l.stage) && l.model.protected[v3] {
		return v3
	}
	return pick(l.random, apis)
}

// join adds a member through an API, and starts it on an empty directory.
func (l *life) join(a api, learner bool) *member {
	added := l.newMember(l.cluster.Spare())
	l.note("%s (%v), through %v", added.Name, added.program, a)
	l.ask("to add "+added.Name, func(m *member) (err error) {
		// A lone etcd that has added a voter has no quorum to refuse a repeated request.
		if _, err := m.idOf(added); err == nil {
			return nil
		}
		if a == v2 {
			_, err = m.request(http.MethodPost, "/v2/members", fmt.Sprintf(`{"peerURLs":[%q]}`, added.PeerURL))
		} else {
			_, err = m.MemberAdd(l.ctx, &pb.MemberAddRequest{PeerURLs: []string{added.PeerURL}, IsLearner: learner})
		}
		return err
	})
	for _, m := range l.members { // the new member asks any of them for the list
		l.await(m.Name+" to list "+added.Name, func() error {
			_, err := m.idOf(added)
			return err
		})
	}
	l.cluster.Added(added.Member)
	l.members = append(l.members, added)
	l.start(added)
	return added
}

func (l *life) promote() {
	id := l.id(l.learner)
	l.ask("to promote "+l.learner.Name, func(m *member) error {
		_, err := m.MemberPromote(l.ctx, &pb.MemberPromoteRequest{ID: id})
		return ignore(err, rpctypes.ErrGRPCMemberNotLearner)
	})
	l.learner = nil
	l.avoid(nil)
}

func (l *life) removeMember() {
	gone, a := pick(l.random, l.voters()), l.membersAPI()
	l.note("%s, through %v", gone.Name, a)
	id := l.id(gone)
	l.members = without(l.members, gone)
	l.avoid(nil)
	l.ask("to remove "+gone.Name, func(m *member) (err error) {
		if a == v2 {
			_, err = m.request(http.MethodDelete, fmt.Sprintf("/v2/members/%x", id), "")
		} else {
			_, err = m.MemberRemove(l.ctx, &pb.MemberRemoveRequest{ID: id})
		}
		return ignore(err, errGone, rpctypes.ErrGRPCMemberNotFound)
	})
	l.cluster.Removed(gone.Member)
	l.kill(gone)
	l.overlook(gone)
}

func (l *life) id(of *member) (id uint64) {
	l.ask("the ID of "+of.Name, func(m *member) (err error) {
		id, err = m.idOf(of)
		return err
	})
	return id
}

// idOf looks another member up in this member's list. That needs neither a login nor a quorum.
func (m *member) idOf(other *member) (uint64, error) {
	r, err := m.requestWith("", http.MethodGet, "/v2/members", "")
	if err != nil {
		return 0, err
	}
	var list struct{ Members []cluster.Info }
	if err := json.Unmarshal(r.Body, &list); err != nil {
		return 0, err
	}
	for _, listed := range list.Members {
		if slices.Contains(listed.PeerURLs, other.PeerURL) {
			return strconv.ParseUint(listed.ID, 16, 64)
		}
	}
	return 0, fmt.Errorf("%s is not in %v", other.Name, r)
}
