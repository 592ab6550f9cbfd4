//go:build long

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/need"
)

func TestSelfManaged(t *testing.T) {
	need.Full(t)
	t.Parallel()
	members := managed.Start(t, 2, "--cert-lifetime", "20d")
	first, replica := members[0], members[1]

	// Its certificate is due by the longer lifetime, and it cannot sign another.
	replica.Kill()
	if err := os.Remove(filepath.Join(replica.CertificateDir(), "ca.key")); err != nil {
		t.Fatal(err)
	}
	replica.Options.Args = []string{"--cert-lifetime", "90d"}
	replica.Restart(t)
	replica.Await(t)

	dir := t.TempDir()
	first.Pando(t, "cert", "root", "--out", dir, "--ttl", "90d")
	walk(t, "managed.js", "https://"+first.Options.Client, dir, replica.Name)

	first.Pando(t, "cert", "ann", "--out", dir, "--allow", "/app/")
	walk(t, "certified.js", "https://"+first.Options.Client, dir, onRequest(t, func() {
		if history := first.Pando(t, "history"); strings.Contains(history, "refused") {
			t.Errorf("the page was refused:\n%s", history)
		}
		first.Pando(t, "cert", "revoke", "ann") // which rightly refuses a request that is under way
	}))
}
