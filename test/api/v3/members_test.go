package v3

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/test/harness/need"
	"pando/test/harness/server/content"
)

// TestMembersByV3: members are added, promoted, moved and removed by the v3 API as by /v2/members, and the leadership is moved.
func TestMembersByV3(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := steadyThree(t)
	leader := c.AwaitLeader()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	client := content.Connect(t, leader.Endpoint)
	if _, err := client.Put(ctx, "a", "1"); err != nil {
		t.Fatal(err)
	}
	if _, err := client.MemberAdd(ctx, []string{leader.PeerURL}); !errors.Is(err, rpctypes.ErrPeerURLExist) {
		t.Errorf("a peer URL twice: %v", err)
	}
	if _, err := client.MemberAdd(ctx, []string{"http://nowhere/path"}); err == nil {
		t.Error("a peer URL with a path was taken")
	}
	if _, err := client.MemberRemove(ctx, 12); !errors.Is(err, rpctypes.ErrMemberNotFound) {
		t.Errorf("nobody was removed: %v", err)
	}

	added := c.Add(leader)
	added.Start()
	find := func() *pb.Member {
		t.Helper()
		list, err := client.MemberList(ctx)
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(list.Members, func(m *pb.Member) bool { return slices.Contains(m.PeerURLs, added.PeerURL) })
		if i < 0 {
			return nil
		}
		return list.Members[i]
	}
	id := find().ID
	if _, err := client.MemberPromote(ctx, id); err != nil || find().IsLearner {
		t.Fatalf("it does not vote: %v, %v", find(), err)
	}
	if _, err := client.MoveLeader(ctx, id); err != nil {
		t.Fatal(err)
	}
	if now := c.AwaitLeader(); now != added {
		t.Errorf("%s leads, not %s", now.Name, added.Name)
	}
	if _, err := client.MoveLeader(ctx, id); !errors.Is(err, rpctypes.ErrNotLeader) {
		t.Errorf("a member that does not lead moved the leader: %v", err)
	}
	sameKeys(t, c)
	if _, err := client.MemberRemove(ctx, id); err != nil || find() != nil {
		t.Errorf("it is still there: %v, %v", find(), err)
	}
}

// TestAddedAsAsked: etcdctl says "added to cluster" or "added as learner" by what the answer says, and scripts look for it.
func TestAddedAsAsked(t *testing.T) {
	t.Parallel()
	const peer = "http://127.0.0.1:1"
	member, err := connect(t, start(t, "")).MemberAdd(t.Context(), []string{peer})
	if err != nil || member.Member.IsLearner {
		t.Errorf("%+v, %v", member, err)
	}
	learner, err := connect(t, start(t, "")).MemberAddAsLearner(t.Context(), []string{peer})
	if err != nil || !learner.Member.IsLearner {
		t.Errorf("%+v, %v", learner, err)
	}
}

// TestLastMember: it cannot be removed, and clients are told so as by etcd.
func TestLastMember(t *testing.T) {
	t.Parallel()
	client := connect(t, start(t, ""))
	list, err := client.MemberList(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.MemberRemove(t.Context(), list.Members[0].ID); !errors.Is(err, rpctypes.ErrMemberNotEnoughStarted) {
		t.Errorf("the last member was removed: %v", err)
	}
}

// TestLeaderWithoutV3: while a member leads that serves no v3 API, nobody is told that his lease has ended.
func TestLeaderWithoutV3(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := steadyThree(t)
	closed := c.AwaitLeader()
	open := c.Without(closed)[0]
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	client := content.Connect(t, open.Endpoint)
	granted, err := client.Grant(ctx, 600)
	if err != nil {
		t.Fatal(err)
	}
	closed.Stop()
	closed.Start("--enable-v3=false")
	c.MoveLeader(closed)
	soon, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if r, err := client.KeepAliveOnce(soon, granted.ID); err == nil || errors.Is(err, rpctypes.ErrLeaseNotFound) {
		t.Errorf("renewed without anybody who counts: %v, %v", r, err)
	}
	closed.Stop()
	closed.Start()
	renew(t, client, granted.ID)
}
