package join

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/need"
	"pando/test/harness/server"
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

// cert and token go where `pando set` goes, also on the machine of another cluster's member.
func TestCertAndTokenObeyTheVariables(t *testing.T) {
	t.Parallel()
	staging, production, out := managed.Start(t, 1)[0], managed.Start(t, 1)[0], t.TempDir()
	production.Pando(t, "cert", "root", "--out", out)
	onStaging := func(line string, variables ...string) (string, error) {
		cmd := staging.Command(t, strings.Fields(line)...)
		cmd.Env = slices.Concat([]string{"PANDO_DATA_DIR=" + staging.Dir}, server.PatientClient, variables)
		text, err := cmd.CombinedOutput()
		return string(text), err
	}
	toProduction := []string{"PANDO_ENDPOINTS=" + production.Endpoint, "ETCDCTL_CA_FILE=" + out + "/ca.crt",
		"ETCDCTL_CERT_FILE=" + out + "/root.crt", "ETCDCTL_KEY_FILE=" + out + "/root.key"}
	for _, c := range []struct {
		variables []string
		flags     string
		hit       *managed.Member // nil if the commands fail
	}{
		{toProduction, "", production},
		{toProduction, " --data-dir " + staging.Dir, staging},
		{toProduction[:1], "", nil},
		{toProduction[1:], "", nil},
		{slices.Concat(staging.Env(t), toProduction[:1]), "", nil},
		{[]string{"ETCDCTL_ENDPOINTS=" + strings.TrimPrefix(staging.Endpoint, "https://")}, "", staging},
		{nil, "", staging},
	} {
		tokens := map[*managed.Member]string{}
		for _, m := range []*managed.Member{staging, production} {
			m.Pando(t, "cert", "app", "--out", "-")
			tokens[m] = m.Pando(t, "token", "list")
		}
		for _, line := range []string{"cert revoke app", "token"} {
			text, err := onStaging(line+c.flags, c.variables...)
			if (err == nil) != (c.hit != nil) || (err != nil && !strings.Contains(text, "--data-dir")) {
				t.Errorf("%s%s with %q: %v\n%s", line, c.flags, c.variables, err, text)
			}
		}
		for m, before := range tokens {
			revoked, added := !strings.Contains(m.Pando(t, "cert", "list"), "app "), m.Pando(t, "token", "list") != before
			if revoked != (m == c.hit) || added != (m == c.hit) {
				t.Errorf("with %q%s, %s has lost app: %t, and has a new token: %t", c.variables, c.flags, m.Endpoint, revoked, added)
			}
		}
	}
}
