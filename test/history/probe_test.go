package history

import (
	"net/http"
	"os/exec"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/server"
)

// probe sends a request without a body that claims to be a probe, and has to be refused.
func (u user) probe(method, path, name, password string) {
	u.t.Helper()
	r, err := http.NewRequestWithContext(u.t.Context(), method, u.endpoint+path, nil)
	u.must(err)
	r.Header.Set("Pando-Probe", "true")
	r.SetBasicAuth(name, password)
	answer, err := http.DefaultClient.Do(r)
	u.must(err)
	if answer.Body.Close(); answer.StatusCode != http.StatusUnauthorized {
		u.t.Fatalf("%s %s: %s", method, path, answer.Status)
	}
}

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

func TestTheClientsProbesAreNoRefusals(t *testing.T) {
	t.Parallel()
	_, u := start(t, "")
	ctx, c, root := t.Context(), u.v3(), u.as("root:r")
	u.must(c.Put(ctx, "/app/v3", ""))
	u.do(2, "PUT /v2/shares/s") // from now on an undo through v3 asks v2 whether its keys were shared
	u.do(2, "PUT /v2/keys/app/a", "PUT /v2/keys/other/a", `PUT /v2/auth/users/root {"user":"root","password":"r"}`,
		`PUT /v2/auth/roles/app {"role":"app","permissions":{"kv":{"read":["/app*"],"write":["/app*"]}}}`,
		`PUT /v2/auth/users/ann {"user":"ann","password":"a","roles":["app"]}`, "PUT /v2/auth/enable")
	root.do(2, "DELETE /v2/auth/roles/guest")
	work := func() {
		for _, words := range [][]string{{"get", "/app/a"}, {"export", "/app"}, {"undo", "/app", "--before=1", "--dry-run"}} {
			u.as("ann:a").pando(words...)
		}
	}
	work()
	u.pando("undo", "--v3", "/app", "--before=2", "--dry-run")
	_ = exec.Command(server.Build(t), "--endpoints", u.endpoint, "get", "--v3", "/other/a").Run() // it is not there
	root.wantRefusals("")

	marked := metadata.AppendToOutgoingContext(ctx, "pando-probe", "true")
	login := func(name, password string) {
		request := &pb.AuthenticateRequest{Name: name, Password: password}
		if _, err := pb.NewAuthClient(c.ActiveConnection()).Authenticate(marked, request); err == nil {
			t.Errorf("%s has logged in", name)
		}
	}
	login("root", "guess") // at v2's root, while v3 has no passwords
	admin := root.v3()
	u.must(admin.UserAdd(ctx, "root", "r"))
	u.must(admin.UserGrantRole(ctx, "root", "root"))
	u.must(admin.AuthEnable(ctx))
	work()
	root.wantRefusals("v3 refused root")

	// The mark hides neither a guess, a write nor a read of values.
	login("root", "guess")
	if _, err := c.Get(marked, "/app/v3", clientv3.WithSerializable()); err == nil {
		t.Error("a value was read without a login")
	}
	u.probe("GET", "/v2/keys/app?values=false", "ann", "guess")
	u.probe("GET", "/v2/keys/other", "ann", "a")
	u.probe("DELETE", "/v2/keys/other/a?values=false", "ann", "a")
	root.wantRefusals("v3 refused root; v3 refused root; v3 refused /app/v3; " +
		"v2 refused /app ann; v2 refused /other ann; v2 refused /other/a ann")
}
