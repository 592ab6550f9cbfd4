//go:build long

package law

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// progress is how far the cluster has come. Requests choose their numbers near these.
type progress struct{ index, revision, leases int64 }

// root administers the cluster through its leader, and records what it does for the model.
type root struct {
	t *testing.T
	dice
	setup
	kv    pb.KVClient
	lease pb.LeaseClient
	auth  pb.AuthClient

	history
	progress
	secrets      map[string]secret
	logins       []login        // all that root has ever given out, oldest first
	certificates []*certificate // ann's, bob's, and a certificate that names no user of the model
	revoked      []*certificate
}

// newRoot creates the users, turns on the passwords of both APIs, and gives the clients some rights.
func newRoot(t *testing.T, d dice, s setup) *root {
	conn := s.leader.with(s.ofRoot).grpc
	r := &root{
		t: t, dice: d, setup: s, kv: pb.NewKVClient(conn), lease: pb.NewLeaseClient(conn), auth: pb.NewAuthClient(conn),
		history: history{{selfManaged: s.selfManaged}}, secrets: map[string]secret{},
	}
	for _, u := range users {
		r.logins = append(r.logins, login{user: u, password: u.name + ":first"})
	}
	r.must("PUT", "/v2/auth/roles/guest", `{"role":"guest"}`)
	for _, u := range users {
		_, password, _ := strings.Cut(r.loginOf(u, v2).password, ":")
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
	for _, holder := range []client{ann, bob, {name: "nobody"}} {
		r.certificates = append(r.certificates, r.issue(holder))
	}
	return r
}

// loginOf returns a user's latest login for an API. That is a password for v2, and a token for v3 if
// the user has got a token since.
func (r *root) loginOf(user client, through api) login {
	for _, l := range slices.Backward(r.logins) {
		if l.user == user && (through == v3 || l.token == "") {
			return l
		}
	}
	return login{}
}

func (r *root) issue(holder client) *certificate {
	return &certificate{holder.name + "'s certificate", r.authority.issue(r, holder.name), holder}
}

func (r *root) context() context.Context {
	return metadata.AppendToOutgoingContext(r.t.Context(), "token", r.loginOf(superuser, v3).authorization())
}

// try sends a v2 request to a member, and returns the body and whether the request succeeded.
func (r *root) try(to *member, method, target, body string) (string, bool) {
	r.t.Helper()
	status, text, err := server.Fetch(&http.Client{Transport: to.with(r.ofRoot).http}, method, to.Endpoint+target, body,
		"Authorization", r.loginOf(superuser, v2).authorization())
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
