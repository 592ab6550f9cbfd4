//go:build long

package join

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
)

func TestCommandsTakeAccessAwayInBothAPIs(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	for _, line := range []string{
		"user revoke bob --roles cert-bob",
		"role remove cert-bob",
		"role revoke cert-bob --path /shop/* --readwrite",
		"role revoke cert-bob --path /shop/* --write",
		"user remove bob",
	} {
		// etcdctl changes only v2. The command then has to finish the job.
		for _, before := range []string{"", "etcdctl " + line} {
			if before == "etcdctl user remove bob" {
				continue
			}
			bob := clientOf(t, certify(t, m, "bob", "--allow", "/shop"), "bob")
			writes(t, bob, m, "/shop/k")
			if before != "" {
				m.Pando(t, strings.Fields(before)...)
				expect(t, http.StatusOK, bob, http.MethodPost, m.Endpoint+"/v3/kv/put", putV3("/shop/k"))
			}
			m.Pando(t, strings.Fields(line)...)
			for _, r := range [][3]string{
				{http.MethodPut, "/v2/keys/shop/k", "value=1"},
				{http.MethodPut, "/v2/keys/shop", "dir=true&prevExist=true&ttl=100"},
				{http.MethodPost, "/v3/kv/put", putV3("/shop/k")},
				{http.MethodPost, "/v3/kv/put", putV3("/shop")},
			} {
				if status, _ := send(bob, r[0], m.Endpoint+r[1], r[2]); status/100 == 2 {
					t.Errorf("after %q and %q, bob may still %s", before, line, r)
				}
			}
		}
	}

	certify(t, m, "bob", "--allow", "/shop")
	if out, err := m.Command(t, "role", "revoke", "cert-bob", "--path", "/shop", "--read").CombinedOutput(); !strings.Contains(string(out), "'/shop/*'") {
		t.Errorf("the revocation of one pattern does not name the other: %v\n%s", err, out)
	}
	m.Pando(t, "cert", "revoke", "bob")

	certify(t, m, "all", "--allow", "*")
	m.Pando(t, "role", "revoke", "cert-all", "--path", "/*", "--readwrite")
	if got := m.Pando(t, "cert", "list"); !strings.Contains(got, "  nothing") {
		t.Errorf("cert list: %s", got)
	}
	fails(t, m, "ungranted role typo", "user", "revoke", "all", "--roles", "cert-all,typo")
}

// A root of only v2 cannot change v3. The command says so, unless the server has removed a holder there.
func TestRootOfOneAPIIsToldWhatRemains(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	dir := certify(t, m, "admin")
	m.Pando(t, "user", "grant", "admin", "--roles", "root")
	asAdmin := []string{"--cert-file", dir + "/admin.crt", "--key-file", dir + "/admin.key"}
	certify(t, m, "bob", "--allow", "/shop/")
	fails(t, m, "pando --v3 role remove cert-bob", append(asAdmin, "role", "remove", "cert-bob")...)
	m.Pando(t, append(asAdmin, "user", "remove", "bob")...)
	wantUsers(t, m, "admin root")
}

func TestPasswordChangesInBothAPIs(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1, "--bcrypt-cost=4")[0]
	passwd := func(password string, flags ...string) {
		cmd := m.Command(t, append(flags, "user", "passwd", "root")...)
		cmd.Stdin = strings.NewReader(password + "\n")
		must.Succeed(t, cmd.Run())
	}
	passwd("old", "--v3")
	passwd("new")
	root := managed.HTTP(t, m.Root(t))
	expect(t, http.StatusUnauthorized, root, http.MethodGet, m.Endpoint+"/v2/snapshot", "", "Authorization", "Basic cm9vdDpvbGQ=")
	expect(t, http.StatusOK, root, http.MethodPost, m.Endpoint+"/v3/auth/authenticate", `{"name":"root","password":"new"}`)
}
