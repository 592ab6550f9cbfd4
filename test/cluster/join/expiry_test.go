//go:build long

package join

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/server"
)

// Neither a fresh short-lived certificate nor a long --cert-lifetime makes anything overdue.
func TestStatusNotesOnlyOverdueCertificates(t *testing.T) {
	t.Parallel()
	m, dir := managed.Start(t, 1, "--cert-lifetime", "3650d")[0], t.TempDir()
	status := func() string {
		out, _ := m.Command(t, "status").CombinedOutput() // a busy machine may be slow
		return string(out)
	}
	m.Pando(t, "cert", "hourly", "--ttl", "1h", "--out", dir)
	expect(t, http.StatusOK, managed.HTTP(t, managed.TLS(t, dir, "hourly")), http.MethodGet, m.Endpoint+"/version", "")
	if out := status(); !strings.Contains(out, "leader") || strings.Contains(out, "certificate") {
		t.Error(out)
	}
	m.Pando(t, "cert", "patroni", "--ttl", "1s", "--out", dir)
	server.Until(t, "a note", func() bool { return strings.Contains(status(), "Note: The certificate of a client") })
	m.AwaitLog(t, `"name": "patroni"`)
	expired := managed.HTTP(t, managed.TLS(t, dir, "patroni"))
	_, _, _ = server.Fetch(expired, http.MethodGet, m.Endpoint+"/version", "") // it counts even if it is refused
	m.Pando(t, "cert", "revoke", "patroni")
	server.Until(t, "the end of the note", func() bool {
		out := status()
		return strings.Contains(out, "Last backup") && !strings.Contains(out, "The certificate of a client")
	})

	env := m.Command(t, "env")
	env.Env = append(env.Env, "PANDO_USERNAME=app:secret")
	if out, err := env.CombinedOutput(); !strings.Contains(string(out), "export PANDO_USERNAME=\n") {
		t.Errorf("pando env keeps another user: %v\n%s", err, out)
	}
}
