//go:build long

package join

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"pando/internal/cluster/start/enroll"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// change restarts a member with another release. "" is this one.
func change(t *testing.T, m *managed.Member, binary string) {
	t.Helper()
	m.Kill()
	m.Options.Binary = binary
	m.Restart(t)
	m.Await(t)
}

func TestRotationBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	last := server.LastRelease(t)
	a := managed.Launch(t, server.Options{Binary: last, Name: "a", Bootstrap: []string{"--init"}})
	a.Await(t)
	b := managed.Launch(t, server.Options{Binary: last, Name: "b", Bootstrap: []string{"--join", a.Token(t)}})
	b.Await(t)
	issue := func(m *managed.Member, flags ...string) *http.Client {
		return clientOf(t, certify(t, m, "app", flags...), "app")
	}
	valid := func(certificates ...*http.Client) {
		t.Helper()
		for _, c := range certificates {
			writes(t, c, a, "/app/k")
			writes(t, c, b, "/app/k")
		}
	}
	older := issue(a, "--allow", "/app/")
	change(t, a, "")
	for _, m := range []*managed.Member{a, b} {
		newer := issue(m)
		valid(older, newer)
		expect(t, http.StatusOK, managed.HTTP(t, m.Root(t)), http.MethodPost, m.Endpoint+"/v2/certificates/app/revoke-older", "")
		valid(newer)
		shutOut(t, older, a, b)
		older = newer
	}
}

func TestRotationFromAnotherMachine(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	first := certify(t, m, "ci")
	makeRoot(t, m, "ci")
	// The first endpoint is down, and the second lacks its scheme.
	endpoints := "https://" + server.FreeAddr(t) + "," + strings.TrimPrefix(m.Endpoint, "https://")
	remote := func(dir string, args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), server.Build(t), append(args, "--endpoints", endpoints,
			"--ca-file", dir+"/ca.crt", "--cert-file", dir+"/ci.crt", "--key-file", dir+"/ci.key")...)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	says := func(want, dir string, args ...string) {
		t.Helper()
		if out, err := remote(dir, args...); err != nil || !strings.Contains(out, want) {
			t.Fatalf("%v: %v, without %q:\n%s", args, err, want, out)
		}
	}
	app, second := t.TempDir(), t.TempDir()
	says("/app/*", first, "cert", "app", "--out", app, "--allow", "/app/")
	says("everything", first, "cert", "ci", "--out", second, "--ttl", "1h")
	expiry := func() time.Time {
		var all []enroll.Holder
		must.Succeed(t, json.Unmarshal([]byte(m.Pando(t, "cert", "list", "-o", "json")), &all))
		says(all[1].LastExpires.Format(time.RFC3339)+"  everything", second, "cert", "list")
		return all[1].LastExpires
	}
	tomorrow := time.Now().Add(24 * time.Hour)
	if got := expiry(); got.Before(tomorrow) {
		t.Errorf("the list has %s, but the first certificate lasts for years", got)
	}

	says("revoked the older certificates of ci", second, "cert", "revoke", "ci", "--older")
	if got := expiry(); got.After(tomorrow) {
		t.Errorf("the list has %s, but the only valid certificate lasts for an hour", got)
	}
	if out, err := remote(first, "cert", "revoke", "app"); err == nil {
		t.Errorf("the first certificate still works: %s", out)
	}
	writes(t, clientOf(t, app, "app"), m, "/app/k")
	asApp := []string{"--cert-file", app + "/app.crt", "--key-file", app + "/app.key"}
	m.Pando(t, append(asApp, "lock", "app/job", "--", "true")...)
	fails(t, m, "Insufficient credentials", append(asApp, "lock", "other/job", "--", "true")...)

	fails(t, m, "has no certificate", "cert", "revoke", "nobody", "--older")
	fails(t, m, "no effect with --endpoints", "cert", "list", "--endpoints", m.Endpoint, "--data-dir", m.Dir)
	if out, status := server.TryPando(t, "cert", "list", "--ca-file", first+"/ca.crt"); status == 0 || !strings.Contains(out, "in --endpoints") {
		t.Errorf("a certificate without endpoints gives status %d: %s", status, out)
	}
	fails(t, m, "began with --init", "cert", "list", "--endpoints", server.Start(t, server.Options{}).Endpoint)
}
