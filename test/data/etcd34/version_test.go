//go:build long

package etcd34

import (
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/store"
	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// appendEntry adds a command to the log of a member that was killed before its first snapshot.
func appendEntry(t *testing.T, dir string, c store.Command) {
	t.Helper()
	syscall.ForkLock.RLock() // a process that started meanwhile would keep the log locked
	defer syscall.ForkLock.RUnlock()
	found, err := wal.Look(fsys.OS, filepath.Join(dir, "member", "wal"), wal.Position{}, wal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	last := found.Replay.Entries[len(found.Replay.Entries)-1]
	log, err := found.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	entry := wal.Entry{Term: last.Term, Index: last.Index + 1, Data: c.Marshal()}
	if err := log.Append(wal.Batch{Entries: []wal.Entry{entry}, Sync: true}); err != nil {
		t.Fatal(err)
	}
}

// TestLateVersionIsCorrected: a leader's first cluster version can be applied after the opening of
// the v3 API. With 2.3 there, etcd 3.5 would answer every v3 request with "not capable".
func TestLateVersionIsCorrected(t *testing.T) {
	t.Parallel()
	quiet := []string{"--experimental-initial-corrupt-check=false"} // so that both logs end alike
	c := cluster.Start(t, cluster.Options{Size: 2, Args: quiet})
	all := c.Members()
	putV3(t, all[0], "k", 1)
	countV3(t, c, 1)
	for _, m := range all {
		m.Pause()
	}
	for _, m := range all {
		m.Kill()
		appendEntry(t, m.Dir, store.Command{ID: 1, Method: store.MethodPut, Path: "/0/version", Val: "2.3.0"})
	}
	launchAs(t, c, "")
	server.Until(t, "the leader corrects the version", func() bool {
		return strings.Contains(all[0].Log()+all[1].Log(), "set the cluster version to 3.4.0")
	})
}

// protectV2 switches v2's passwords on. Guests keep their rights.
func protectV2(t *testing.T, m *cluster.Member) {
	t.Helper()
	for _, put := range [][2]string{{"/v2/auth/users/root", `{"user":"root","password":"secret"}`}, {"/v2/auth/enable", ""}} {
		if r, err := m.Request(cluster.Patience, http.MethodPut, put[0], put[1]); err != nil || r.Status >= 300 {
			t.Fatalf("%s: %v, %v", put[0], r, err)
		}
	}
}

// killAhead kills both members of a cluster, and makes the log of the first the longer one, so that
// only it can be elected. The log ends with the cluster version 2.3.
func killAhead(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	all := c.Members()
	for _, m := range all {
		m.MustPut("/logs", "are alike")
	}
	for _, m := range all {
		m.Pause()
	}
	c.KillAll()
	for id := range uint64(10) { // the other may have an entry or two more
		appendEntry(t, all[0].Dir, store.Command{ID: id + 1, Method: store.MethodPut, Path: "/0/version", Val: "2.3.0"})
	}
}

// TestLateVersionOfTheRelease: 1.0.0 never corrects that version. After the upgrade, a
// member must not take the v3 API for one that has yet to be opened.
func TestLateVersionOfTheRelease(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2, Binary: cluster.At(t, server.Release(t, "1.0.0"))})
	first, second := c.Members()[0], c.Members()[1]
	putV3(t, first, "k", 1)
	protectV2(t, first)
	killAhead(t, c)
	first.Become(cluster.At(t, ""))
	second.Become(cluster.At(t, ""))
	c.StartAll()
	putV3(t, second, "later", 1)
	countV3(t, c, 2)
}

// TestTriedEtcdOpensNothingToStrangers: the leader has a database that etcd 3 left, and v2 has passwords.
func TestTriedEtcdOpensNothingToStrangers(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2})
	tried := c.Members()[0]
	protectV2(t, tried)
	killAhead(t, c)
	there := server.Launch(t, server.Options{Binary: etcd, Dir: tried.Dir, Args: v2})
	there.AwaitLog(t, "is starting a new election")
	there.Kill()
	c.StartAll()
	// The leader looks at the version before it expires keys.
	if _, err := tried.Do(cluster.Patience, http.MethodPut, "/v2/keys/brief", url.Values{"ttl": {"1"}}); err != nil {
		t.Fatal(err)
	}
	server.Until(t, "the key expires", func() bool {
		a, err := tried.Do(cluster.Patience, http.MethodGet, "/v2/keys/brief", nil)
		return err == nil && a.Status == http.StatusNotFound
	})
	for _, m := range c.Members() {
		if _, err := content.Connect(t, m.Endpoint).Put(t.Context(), "x", "1"); err == nil || !strings.Contains(err.Error(), "has no users yet") {
			t.Errorf("a stranger's v3 put at %s: %v", m.Name, err)
		}
	}
}
