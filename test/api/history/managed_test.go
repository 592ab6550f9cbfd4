//go:build long

package history

import (
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/server"
)

func TestCertificatesNameUsers(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 2)
	m[0].Pando(t, "set", "/a", "1")
	m[0].Pando(t, "set", "--v3", "b", "1")
	token := m[0].Token(t)
	m[0].Pando(t, "cert", "app", "--out", t.TempDir(), "--allow", "/app", "--data-dir", m[0].Dir)
	var all string
	server.Until(t, "the records", func() bool {
		out := m[1].Pando(t, "history", "-o", "json")
		if strings.Contains(out, token) {
			t.Fatal("the history has a token")
		}
		all = summary(decodeLines(t, out))
		return strings.Contains(all, "cert-add app root")
	})
	for _, want := range []string{"v2 set /a root", "v3 put b root", "token-add", "member-add"} {
		if !strings.Contains(all, want) {
			t.Errorf("%q is not among %s", want, all)
		}
	}
}
