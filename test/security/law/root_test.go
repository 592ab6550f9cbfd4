//go:build long

package law

import (
	"context"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

var (
	superuser = client{name: "root", login: "root:r", role: "root"}
	users     = []client{superuser, ann, bob}
)

// progress is how far the cluster has come. Requests choose their numbers near these.
type progress struct{ index, revision, leases int64 }

// root administers the cluster through its leader, and records what it does for the model.
type root struct {
	t *testing.T
	dice
	leader *member
	kv     pb.KVClient
	auth   pb.AuthClient

	history
	progress
	secrets map[string]secret
	tokens  map[client]string // while v3 has passwords
}

// newRoot creates the users, turns on the passwords of both APIs, and gives the clients some rights.
func newRoot(t *testing.T, d dice, leader *member) *root {
	r := &root{
		t: t, dice: d, leader: leader, kv: pb.NewKVClient(leader.grpc), auth: pb.NewAuthClient(leader.grpc),
		history: history{{}}, secrets: map[string]secret{}, tokens: map[client]string{},
	}
	r.must("PUT", "/v2/auth/roles/guest", `{"role":"guest"}`)
	for _, u := range users {
		_, password, _ := strings.Cut(u.login, ":")
		if u != superuser {
			r.must("PUT", "/v2/auth/roles/"+u.role, inJSON(map[string]any{"role": u.role}))
			must.Return(t)(r.auth.RoleAdd(r.context(), &pb.AuthRoleAddRequest{Name: u.role}))
		}
		user := map[string]any{"user": u.name, "password": password, "roles": []string{u.role}}
		r.must("PUT", "/v2/auth/users/"+u.name, inJSON(user))
		must.Return(t)(r.auth.UserAdd(r.context(), &pb.AuthUserAddRequest{Name: u.name, Password: password}))
		must.Return(t)(r.auth.UserGrantRole(r.context(), &pb.AuthUserGrantRoleRequest{User: u.name, Role: u.role}))
	}
	r.setPasswords(v2, true)
	r.setPasswords(v3, true)
	r.must("PUT", "/v2/raw"+mappingKeys[0], directories[0])
	for range 2 * len(roles) {
		r.changeGrant()
	}
	return r
}

// authorization returns what a client sends as its login.
func (r *root) authorization(c client, through api) string {
	if token, ok := r.tokens[c]; ok && through == v3 {
		return token
	}
	if c.login == "" {
		return ""
	}
	return server.BasicAuth(c.login)
}

func (r *root) context() context.Context {
	return metadata.AppendToOutgoingContext(r.t.Context(), "token", r.authorization(superuser, v3))
}

// try sends a v2 request to a member, and returns the body and whether the request succeeded.
func (r *root) try(to *member, method, target, body string) (string, bool) {
	r.t.Helper()
	status, text, err := server.Fetch(&http.Client{Transport: to.http}, method, to.Endpoint+target, body,
		"Authorization", r.authorization(superuser, v2))
	if err != nil || status >= http.StatusInternalServerError { // the model would not know the outcome
		r.t.Fatalf("root: %s %s: %d %s %v", method, target, status, text, err)
	}
	return text, status < http.StatusMultipleChoices
}

func (r *root) must(method, target, body string) string {
	r.t.Helper()
	text, ok := r.try(r.leader, method, target, body)
	if !ok {
		r.t.Fatalf("root: %s %s %.200s: %s", method, target, body, text)
	}
	return text
}

// catchUp returns when a member has applied the present rules.
func (r *root) catchUp(m *member) {
	if text, ok := r.try(m, "HEAD", "/v2/keys/?quorum=true", ""); !ok {
		r.t.Fatalf("%s does not catch up: %s", m.Name, text)
	}
	m.applied = r.epoch()
}
