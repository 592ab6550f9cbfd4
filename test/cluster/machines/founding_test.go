//go:build long

package machines

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/internal/host/datadir"
	"pando/test/harness/keys"
)

const initialCluster = "a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380"

// startPlain starts members with etcd's flags, and waits until they have the mark of their founding.
func startPlain(all ...*machine) {
	for _, m := range all {
		m.plain = true
		m.start("--name", m.Name, "--initial-cluster", initialCluster,
			"--listen-peer-urls", "http://0.0.0.0:2380", "--initial-advertise-peer-urls", m.url("2380"),
			"--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", m.url("2379"))
	}
	for _, m := range all {
		m.AwaitLog(m.t, "ready to serve client requests")
		m.mark()
	}
}

// mark waits until the member has stored the mark of its cluster's founding.
func (m *machine) mark() string {
	m.t.Helper()
	return m.Await("grep -v never "+datadir.InMember(m.dir, datadir.Founding), "")
}

// foundPlain is found with etcd's flags.
func foundPlain(a, b, c *machine) {
	a.t.Helper()
	startPlain(a, b, c)
	a.write("/first")
	awaitCluster(a, b, c)
}

// outlive starts c, which has the only copy of a key, after a and b have founded another cluster under
// the same IDs. Neither side may harm the other.
func outlive(a, b, c *machine, key string) {
	t := a.t
	t.Helper()
	startPlain(a, b)
	a.write("/new")
	for range 2 { // the service starts it again
		began := time.Now()
		restart(c)
		c.refuses("only copy", "pando recover")
		if time.Since(began) < time.Minute/5 {
			t.Error("the member exits so soon that docs/pando.service would give up")
		}
	}
	c.start(append(c.args, "--force-new-cluster")...)
	c.holds(key)
	c.write("/forced")
	awaitCluster(c)
	c.lacks("/new")
	for _, m := range []*machine{a, b} {
		m.write("/from-" + m.Name)
		m.holds("/new")
		m.lacks(key)
		m.lacks("/forced")
		if alarms := m.Await(m.etcdctl("alarm list"), ""); alarms != "" {
			t.Errorf("%s has alarms: %s", m.Name, alarms)
		}
	}
	expectQuietLogs(a, b, c)
	a.write("/last") // a and b have not believed that c removed them
}

func (m *machine) lacks(key string) {
	m.t.Helper()
	both := m.Await("pando --no-sync ls --quorum /; "+m.etcdctl("get --prefix --keys-only /"), "")
	if strings.Contains(both, key) {
		m.t.Errorf("%s has the key %s of another cluster", m.Name, key)
	}
}

func TestTwoOfThreeEmptied(t *testing.T) {
	_, a, b, c := threeMachines(t)
	foundPlain(a, b, c)
	stop(a, b, c)
	a.EmptyDisk()
	b.EmptyDisk()
	outlive(a, b, c, "/first")
}

// TestRestoreDropsMark restores one backup twice. Both clusters get the same IDs, so only their marks
// tell them apart.
func TestRestoreDropsMark(t *testing.T) {
	_, a, b, c := threeMachines(t)
	foundPlain(a, b, c)
	backup := t.TempDir() + "/backup.snap"
	a.Await("pando backup "+backup, "")
	restore := func(on ...*machine) {
		stop(a, b, c)
		for _, m := range on {
			m.EmptyDisk()
			m.Run("pando restore " + backup + " --name " + m.Name + " --data-dir " + m.dir +
				" --initial-cluster " + initialCluster)
		}
	}
	restore(a, b, c)
	startPlain(a, b, c)
	c.write("/second")
	restore(a, b)
	outlive(a, b, c, "/second")
}

// TestForcedClusterKeepsMark expects the old members to believe the survivor.
func TestForcedClusterKeepsMark(t *testing.T) {
	_, a, b, c := threeMachines(t)
	foundPlain(a, b, c)
	stop(a, b, c)
	a.start(append(a.args, "--force-new-cluster")...)
	awaitCluster(a)
	restart(b, c)
	for _, m := range []*machine{b, c} {
		m.Exits(t, 0, "the member has been permanently removed from the cluster")
	}
	a.write("/second")
}

// TestMarkTakesNoIndex counts as etcd does: each member is added and published, and the cluster
// version is set.
func TestMarkTakesNoIndex(t *testing.T) {
	_, a, b, c := threeMachines(t)
	startPlain(a, b, c)
	var e keys.Event
	a.await("the first key", func() error {
		_ = a.request(http.MethodPut, keys.Path("/first", "prevExist", "false"), &e) // the read tells
		return a.request(http.MethodGet, keys.Path("/first"), &e)
	})
	if e.Node.CreatedIndex != 8 {
		t.Errorf("the first key has the index %d, want 8", e.Node.CreatedIndex)
	}
}

// TestMarkAfterSnapshot lets a member join when the entry with the mark is no longer in the log.
func TestMarkAfterSnapshot(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	a.start("--init", "--snapshot-count", "2")
	want := a.mark()
	for range 3 {
		a.write("/first")
	}
	stop(a)
	restart(a)
	a.admit(b)
	awaitCluster(a, b)
	b.awaitLine("snapshot")
	if got := b.mark(); got != want {
		t.Errorf("b has the mark %q, and a has %q", got, want)
	}
}
