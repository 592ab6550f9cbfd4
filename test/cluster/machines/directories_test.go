//go:build long

package machines

import (
	"regexp"
	"testing"

	"pando/test/harness/need"
)

func TestRenamedHosts(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	found(a, b)
	stop(b, a)
	for _, m := range []*machine{a, b} {
		m.Rename(m.Name + ".example.test")
		restart(m)
		m.AwaitLog(t, "ready to serve client requests")
		if got := m.Run("ls"); got != m.dir {
			t.Fatalf("%s has the directories %q", m.Name, got)
		}
	}
	awaitCluster(a, b)
}

// TestRenamedHostWithTwoDirectories leaves the member no way to know which one is meant.
func TestRenamedHostWithTwoDirectories(t *testing.T) {
	_, a, _, _ := threeMachines(t)
	found(a)
	stop(a)
	a.Run("cp -a a.etcd old.etcd")
	a.Rename("a.example")
	restart(a)
	a.refuses(`a\.etcd`, `old\.etcd`, "--data-dir")
	a.start("--init", "--data-dir", a.dir)
	a.holdsV2("/first")
}

// TestInitBesideBackups loses the data directory, but not the disk with the backups.
func TestInitBesideBackups(t *testing.T) {
	_, a, _, _ := threeMachines(t)
	found(a)
	stop(a)
	backups := t.TempDir()
	a.start("--init", "--backup-dir", backups, "--backup-every", "1s")
	list := "ls " + backups + "/*.snap"
	a.Await(list, ".snap")
	stop(a)
	before := a.Run(list)
	a.EmptyDisk()
	for range 2 { // the service starts it again
		restart(a)
		a.refuses(regexp.QuoteMeta(backups), "pando rejoin", "pando recover")
	}
	if after := a.Run(list); after != before {
		t.Errorf("the backups were %q, and are %q", before, after)
	}
	a.Run("pando restore $(" + list + " | tail -1) --data-dir a.etcd")
	restart(a)
	awaitCluster(a)
}

// TestFirstMachineLosesDisk uses the token of the others, which names only the first machine.
func TestFirstMachineLosesDisk(t *testing.T) {
	_, a, b, c := threeMachines(t)
	found(a, b, c)
	a.Kill()
	a.EmptyDisk()
	a.start(b.args...)
	a.awaitLine(complaint, "pando token")
	a.Kill()
	b.admit(a)
	awaitCluster(a, b, c)
}

// TestCopiedDirectory goes on from `pando backup --data-dir`, with the old CA.
func TestCopiedDirectory(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	found(a)
	stop(a)
	a.Run("mv a.etcd old; pando backup --data-dir old --backup-dir a.etcd; " + keepCA)
	a.start("--init", "--force-new-cluster")
	awaitCluster(a)
	a.admit(b)
	awaitCluster(a, b)
}

// TestWrongUser must not take a directory that it cannot read for an empty one.
func TestWrongUser(t *testing.T) {
	need.Test(t, need.Program("setpriv"))
	_, a, _, _ := threeMachines(t)
	found(a)
	a.Await("ls a.etcd/backups", ".snap")
	stop(a)
	a.Run(`cp "$(command -v pando)" .; chmod 755 .. . pando`)
	for _, readable := range []string{".", "a.etcd a.etcd/backups"} {
		a.Run("chmod 755 " + readable)
		a.Server = a.Launch("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "./pando", "--init")
		a.refuses("chown", a.dir)
		if a.logged("restore|recover|rejoin|--join|--force-new-cluster") {
			t.Error("the member gives other advice than chown")
		}
	}
}
