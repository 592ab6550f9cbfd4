package machine

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"pando/store"
	"pando/store/share"
)

func TestChangesRules(t *testing.T) {
	for want, commands := range map[bool][]store.Command{
		true: {
			{Method: store.MethodPut, Path: "/2/enabled", Val: "true", PrevExist: new(true)},
			{Method: store.MethodDelete, Path: "/2/roles/guest"},
			{Method: store.MethodSync, Path: "/2/"}, // the empty fence that a leader of 1.11.0 appends
			share.Begins("/s", ""), share.BeginsInSteps("/s", ""), share.Ends("/s"),
			share.EndsGuarded("/s", ""), share.EndsGuarded("/s", share.KeepV2),
		},
		false: {
			{Method: store.MethodPut, Path: "/2/users/ann", PrevExist: new(false)},
			{Method: store.MethodPut, Path: "/1/2/enabled"}, {Method: store.MethodSync}, share.Steps("/s"),
		},
	} {
		for _, c := range commands {
			if ChangesRules(c.Marshal()) != want {
				t.Errorf("%+v: want %v", c, want)
			}
		}
	}
	for r, want := range map[*pb.InternalRaftRequest]bool{
		{AuthEnable: &pb.AuthEnableRequest{}}:                 true,
		{AuthUserRevokeRole: &pb.AuthUserRevokeRoleRequest{}}: true,
		{Authenticate: &pb.InternalAuthenticateRequest{}}:     false,
		{Put: &pb.PutRequest{Key: []byte("/2/enabled")}}:      false,
	} {
		r.Header = &pb.RequestHeader{ID: 1}
		if data, err := proto.Marshal(r); err != nil || ChangesRules(data) != want {
			t.Errorf("%v: want %v (%v)", r, want, err)
		}
	}
}
