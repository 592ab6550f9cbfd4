//go:build long

package join

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/server"
)

// writes checks that a client may write a key in both APIs.
func writes(t *testing.T, c *http.Client, m *managed.Member, key string) {
	t.Helper()
	c.CloseIdleConnections()
	if status, text := send(c, http.MethodPut, m.Endpoint+"/v2/keys"+key, "value=1"); status/100 != 2 {
		t.Errorf("a write of %s at %s: %d %s", key, m.Name, status, text)
	}
	expect(t, http.StatusOK, c, http.MethodPost, m.Endpoint+"/v3/kv/put", putV3(key))
}

// shutOut checks that members refuse a client's certificate, once they have caught up.
func shutOut(t *testing.T, c *http.Client, members ...*managed.Member) {
	t.Helper()
	for _, m := range members {
		expect(t, http.StatusOK, managed.HTTP(t, m.Root(t)), http.MethodGet, m.Endpoint+"/v2/keys/?quorum=true", "")
		c.CloseIdleConnections()
		expect(t, 0, c, http.MethodGet, m.Endpoint+"/version", "")
	}
}

// deletions are the requests that delete a user in each API. They return the status.
var deletions = map[string]func(c *http.Client, m *managed.Member, name string) (int, string){
	"v2": func(c *http.Client, m *managed.Member, name string) (int, string) {
		return send(c, http.MethodDelete, m.Endpoint+"/v2/auth/users/"+name, "")
	},
	"v3": func(c *http.Client, m *managed.Member, name string) (int, string) {
		return send(c, http.MethodPost, m.Endpoint+"/v3/auth/user/delete", fmt.Sprintf(`{"name":%q}`, name))
	},
}

// makeRoot gives a user the role root in both APIs.
func makeRoot(t *testing.T, m *managed.Member, name string) {
	t.Helper()
	m.Pando(t, "user", "grant", name, "--roles", "root")
	m.Pando(t, "user", "grant", name, "--roles", "root", "--v3")
}

func wantUsers(t *testing.T, m *managed.Member, want string) {
	t.Helper()
	for _, api := range []string{"--v3=false", "--v3"} {
		if got := strings.Join(strings.Fields(m.Pando(t, "user", "list", api)), " "); got != want {
			t.Errorf("user list %s: %q, want %q", api, got, want)
		}
	}
}

func TestCertificateEndsWithItsUser(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	root := managed.HTTP(t, m.Root(t))
	for api, deleteUser := range deletions {
		old := clientOf(t, certify(t, m, "bob", "--allow", "/shop/"), "bob")
		writes(t, old, m, "/shop/k")
		if status, _ := deleteUser(old, m, "bob"); status == http.StatusOK {
			t.Errorf("%s: bob has deleted a user", api)
		}
		writes(t, old, m, "/shop/k")

		if status, text := deleteUser(root, m, "bob"); status != http.StatusOK || (api == "v2" && text != "") {
			t.Errorf("%s: the deletion: %d %s", api, status, text)
		}
		shutOut(t, old, m)
		wantUsers(t, m, "root")
		if status, _ := deleteUser(root, m, "bob"); status/100 != 4 {
			t.Errorf("%s: a second deletion: %d", api, status)
		}

		namesake := clientOf(t, certify(t, m, "bob"), "bob")
		expect(t, http.StatusUnauthorized, namesake, http.MethodGet, m.Endpoint+"/v2/keys/shop/k", "")
		shutOut(t, old, m)
	}

	// A user without a certificate is deleted in one API, as in etcd.
	m.Pando(t, "user", "add", "ann:pw")
	m.Pando(t, "user", "add", "ann:pw", "--v3")
	deletions["v2"](root, m, "ann")
	m.Pando(t, "user", "get", "ann", "--v3")
}

func TestRemovedAdministratorsCertificatesStayUntilTheyAreRevoked(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	certify(t, m, "app", "--allow", "/app/")
	for api, deleteUser := range deletions {
		admin := clientOf(t, certify(t, m, "admin"), "admin")
		makeRoot(t, m, "admin")
		app, token := certificateBy(t, admin, m, "app"), tokenBy(t, admin, m)

		deleteUser(admin, m, "admin") // the response may not arrive
		server.Until(t, api+": the user is gone in both APIs", func() bool {
			return !strings.Contains(m.Pando(t, "user", "list")+m.Pando(t, "user", "list", "--v3"), "admin")
		})
		shutOut(t, admin, m)
		writes(t, app, m, "/app/k")
		if got := m.Pando(t, "token", "list") + m.Pando(t, "cert", "list"); strings.Contains(got, token.ID) || strings.Contains(got, "admin") {
			t.Errorf("%s: the lists have the administrator or its token: %s", api, got)
		}

		m.Pando(t, "cert", "revoke", "admin")
		shutOut(t, app, m)
	}
}

func TestAdministratorRevokesItself(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	admin := clientOf(t, certify(t, m, "admin"), "admin")
	makeRoot(t, m, "admin")
	send(admin, http.MethodDelete, m.Endpoint+"/v2/certificates/admin", "") // the response may not arrive
	server.Until(t, "the user is gone", func() bool { return !strings.Contains(m.Pando(t, "user", "list"), "admin") })
	wantUsers(t, m, "root")
}
