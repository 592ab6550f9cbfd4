//go:build long

package clientcmd_test

import (
	"os/exec"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// Cleaning a key must not turn a slip into the deletion of a whole directory.
func TestSpellingsOfARecursiveRemoval(t *testing.T) {
	t.Parallel()
	s := startRestricted(t, false)
	root := clitest.SpaceOf(t, s, false, "root")
	all := []string{"/app/k", "/app/d/k", "/app/..d./k", "/other/k"}
	const refused, app = "", "/app/k /app/d/k /app/..d./k"
	for _, row := range []struct{ user, key, byPando, byEtcdctl string }{
		{"app", "/app/", refused, app},
		{"app", "/app/d/", "/app/d/k", "/app/d/k"},
		{"app", "/app//d", "/app/d/k", "/app/d/k"},
		{"app", "./app/./d", "/app/d/k", "/app/d/k"},
		{"app", "/app/..d.", "/app/..d./k", "/app/..d./k"},
		{"root", "/app/d/..", refused, refused},
		{"root", "/app/.", refused, refused},
		{"root", "/app/./", refused, refused},
		{"root", "/app/../other", refused, refused},
		{"root", "../app", refused, refused},
		{"root", "/app/", app, app},
		{"root", "/app//", app, app},
	} {
		for name, want := range map[string]string{"pando": row.byPando, "etcdctl": row.byEtcdctl} {
			for _, key := range all {
				must.Return(t)(root.Set(t.Context(), key, "v", client.SetOptions{}))
			}
			cmd := exec.Command(server.Build(t), clitest.At(s.Endpoint, "-u "+row.user+":pw rm -r "+row.key)...)
			cmd.Args[0] = name
			said, err := cmd.CombinedOutput()
			var gone []string
			for _, key := range all {
				if _, err := root.Get(t.Context(), key, client.GetOptions{}); err != nil {
					gone = append(gone, key)
				}
			}
			if strings.Join(gone, " ") != want || (err != nil) != (want == refused) {
				t.Errorf("%s rm -r %s as %s has removed %q, want %q: %v %s", name, row.key, row.user, gone, want, err, said)
			}
		}
	}
}
