//go:build long

package machines

import (
	"regexp"
	"testing"
)

const keepCA = "mkdir -p a.etcd/pki; cp old/pki/ca.crt old/pki/ca.key a.etcd/pki"

// restoreFirst stops a cluster, and restores it on a. The script runs before a starts.
func restoreFirst(a, b, c *machine, script string) {
	a.t.Helper()
	a.Await(asRoot+"pando backup backup.snap", "")
	stop(a, b, c)
	a.Run("mv a.etcd old; pando restore backup.snap --data-dir a.etcd; " + script)
	restart(a)
	awaitCluster(a)
}

// TestNewTokenOnOldDirectories forgets to move the directories of b and c after a restore.
func TestNewTokenOnOldDirectories(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{"old CA": keepCA, "new CA": ""} {
		t.Run(name, func(t *testing.T) {
			_, a, b, c := threeMachines(t)
			found(a, b, c)
			withOldToken := b.args
			restoreFirst(a, b, c, script)
			const digest = "cksum *.etcd/pki/ca.* *.etcd/member/wal/*.wal"
			before := map[*machine]string{b: b.Run(digest), c: c.Run(digest)}
			a.admit(b, c)
			for m, want := range before {
				m.refuses(m.dir)
				if got := m.Run(digest); got != want {
					t.Errorf("the files were\n%s\nand are\n%s", want, got)
				}
				m.Run("mv " + m.dir + " " + t.TempDir())
			}
			restart(b, c)
			awaitCluster(a, b, c)

			stop(b)
			b.start(withOldToken...)
			awaitCluster(a, b, c)
		})
	}
}

// TestOldTokenOnOldDirectories starts b and c as always. They are a quorum on their own data, so they
// serve it, but the restored machine is not their member.
func TestOldTokenOnOldDirectories(t *testing.T) {
	_, a, b, c := threeMachines(t)
	found(a, b, c)
	restoreFirst(a, b, c, keepCA)
	restart(b, c)
	b.write("/second")
	health := b.Await(asRoot+"pando cluster-health || true", "healthy result from "+b.url("2379"))
	if regexp.MustCompile(`is healthy.*` + a.url("2379")).MatchString(health) {
		t.Errorf("a member of another cluster counts as healthy:\n%s", health)
	}
	awaitCluster(a)
}
