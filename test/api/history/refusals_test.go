package history

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/need"
)

// wantRefusals checks all refusals so far. A member records one before it answers.
func (u user) wantRefusals(want string) {
	u.t.Helper()
	all, _ := u.history("")
	refusals := all[:0]
	for _, r := range all {
		if r.Action == "refused" {
			refusals = append(refusals, r)
		}
	}
	if got := summary(refusals); got != want {
		u.t.Errorf("\n got %s\nwant %s", got, want)
	}
}

// The v3 login of v2's root answers a wrong password as if v3 had no passwords. The mark of the
// client's own probes hides nothing.
func TestAGuessThroughTheOtherAPIIsRecorded(t *testing.T) {
	need.Long(t)
	t.Parallel()
	_, u := start(t, "")
	c := u.v3()
	u.do(2, `PUT /v2/auth/users/root {"user":"root","password":"r"}`, "PUT /v2/auth/enable")
	marked := metadata.AppendToOutgoingContext(t.Context(), "pando-probe", "true")
	guess := &pb.AuthenticateRequest{Name: "root", Password: "guess"}
	if _, err := pb.NewAuthClient(c.ActiveConnection()).Authenticate(marked, guess); err == nil {
		t.Error("root has logged in")
	}
	u.as("root:r").wantRefusals("v3 refused root")
}
