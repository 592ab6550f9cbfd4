//go:build long

package join

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/managed"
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

func TestNoChangeOfTheReleaseRevivesACertificate(t *testing.T) {
	t.Parallel()
	old := server.Release(t, "1.13.0")
	a := managed.Launch(t, server.Options{Binary: old, Name: "a", Bootstrap: []string{"--init"}})
	a.Await(t)
	b := managed.Launch(t, server.Options{Binary: old, Name: "b", Bootstrap: []string{"--join", a.Token(t)}})
	b.Await(t)
	issue := func(m *managed.Member, name string, flags ...string) *http.Client {
		return clientOf(t, certify(t, m, name, flags...), name)
	}
	revokeOlder := func(want int, m *managed.Member) {
		t.Helper()
		expect(t, want, managed.HTTP(t, m.Root(t)), http.MethodPost, m.Endpoint+"/v2/certificates/app/revoke-older", "")
	}
	valid := func(certificates ...*http.Client) {
		t.Helper()
		for _, c := range certificates {
			writes(t, c, a, "/app/k")
			writes(t, c, b, "/app/k")
		}
	}
	root := managed.HTTP(t, a.Root(t))
	first := issue(a, "app", "--allow", "/app/")
	half, gone, late := issue(a, "half", "--allow", "/app/"), issue(a, "gone", "--allow", "/app/"), issue(a, "late")
	deletions["v2"](root, a, "half")
	deletions["v2"](root, a, "gone")
	deletions["v3"](root, a, "gone")

	t.Log("During the upgrade, both releases accept every certificate that has a user.")
	change(t, a, "")
	shutOut(t, half, a, b)
	shutOut(t, gone, a, b)
	second := issue(a, "app")
	valid(first, second)
	revokeOlder(http.StatusConflict, a)
	revokeOlder(http.StatusMethodNotAllowed, b)
	valid(first, second)
	deletions["v2"](managed.HTTP(t, b.Root(t)), b, "late")
	issue(a, "late", "--allow", "/app/")
	shutOut(t, late, a, b)

	t.Log("After it, a renewal can be told from the older certificates.")
	change(t, b, "")
	revokeOlder(http.StatusConflict, b)
	writes(t, issue(b, "gone", "--allow", "/app/"), b, "/app/k")
	shutOut(t, gone, a, b)
	third := issue(b, "app")
	valid(first, second, third)
	revokeOlder(http.StatusOK, a)
	fourth := issue(a, "app")
	valid(third, fourth)

	t.Log("1.13.0 accepts only the newest, and its renewal brings nothing back.")
	change(t, b, old)
	shutOut(t, third, b)
	fifth := issue(b, "app")
	for _, binary := range []string{old, ""} {
		change(t, a, binary)
		change(t, b, binary)
		valid(fourth, fifth)
		for _, ended := range []*http.Client{first, second, third, half, gone, late} {
			shutOut(t, ended, a, b)
		}
	}
	if got := a.Pando(t, "cert", "list"); strings.Count(got, "needs a new certificate") != 1 {
		t.Errorf("only half needs a new certificate: %s", got)
	}
}
