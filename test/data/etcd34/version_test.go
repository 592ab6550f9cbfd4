//go:build long

package etcd34

import (
	"path/filepath"
	"strings"
	"testing"

	"pando/fsys"
	"pando/raft/wal"
	"pando/store"
	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// appendEntry adds a command to the log of a member that was killed before its first snapshot.
func appendEntry(t *testing.T, dir string, c store.Command) {
	t.Helper()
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
