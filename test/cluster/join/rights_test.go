package join

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/need"
)

func TestOnlyPrefixesChangeTheRightsOfACertificate(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := managed.Start(t, 1)[0]
	app := clientOf(t, certify(t, m, "app", "--allow", "/app/", "--allow-read", "/conf/"), "app")
	keys, put := m.Endpoint+"/v2/keys", m.Endpoint+"/v3/kv/put"
	renews := func(want string) {
		t.Helper()
		certify(t, m, "app")
		if got := m.Pando(t, "cert", "list"); !strings.HasSuffix(got, "  "+want+"\n") {
			t.Errorf("the list has %q, want %q", got, want)
		}
	}
	renews("/_locks/app/*, /app/*, /conf/* (read-only)")
	expect(t, http.StatusNotFound, app, http.MethodGet, keys+"/conf/k", "")
	expect(t, http.StatusOK, app, http.MethodPost, m.Endpoint+"/v3/kv/range", `{"key":"L2NvbmYvaw=="}`)
	expect(t, http.StatusUnauthorized, app, http.MethodPut, keys+"/conf/k", "value=1")
	expect(t, http.StatusForbidden, app, http.MethodPost, put, putV3("/conf/k"))

	certify(t, m, "app", "--allow", "/app/")
	m.Pando(t, "role", "revoke", "cert-app", "--path", "/app/*", "--write")
	m.Etcdctl(t, "role", "grant-permission", "cert-app", "write", "extra")
	renews("/_locks/app/*, /app/* (read-only), v3 extra (write-only)")
	expect(t, http.StatusUnauthorized, app, http.MethodPut, keys+"/app/k", "value=1")
	expect(t, http.StatusOK, app, http.MethodPost, put, putV3("extra"))

	certify(t, m, "app", "--allow-read", "*")
	renews("v2 /* (read-only), v3 * (read-only)")
	expect(t, http.StatusForbidden, app, http.MethodPost, put, putV3("/app/k"))

	m.Pando(t, "user", "revoke", "app", "--roles", "cert-app")
	certify(t, m, "app")
	expect(t, http.StatusUnauthorized, app, http.MethodGet, keys+"/app/k", "")
	renews("nothing")
	m.Pando(t, "role", "grant", "guest", "--path", "/*", "--read")
	renews("v2 /* (read-only)")
	m.Pando(t, "user", "grant", "app", "--roles", "root")
	renews("v2 everything")
	m.Pando(t, "user", "grant", "app", "--roles", "root", "--v3")
	renews("everything")
	fails(t, m, "root may do everything", "cert", "root", "--out", "-", "--allow-read", "/")
}

// A variable cannot send `pando token` to another cluster, so the command says where it has gone.
func TestTokenSaysThatItStaysOnThisMachine(t *testing.T) {
	t.Parallel()
	const other = "https://other.invalid:2379"
	m := managed.Start(t, 1)[0]
	for endpoint, noted := range map[string]bool{m.Endpoint: false, other: true, other + "," + m.Endpoint: false} {
		cmd := m.Command(t, "token", "list")
		cmd.Env = append(cmd.Env, "ETCDCTL_ENDPOINTS="+endpoint)
		out, err := cmd.CombinedOutput()
		if err != nil || strings.Contains(string(out), "whatever ETCDCTL_ENDPOINTS says") != noted {
			t.Errorf("with %s: %v\n%s", endpoint, err, out)
		}
	}
}
