//go:build long

package past

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/cluster"
	"pando/test/harness/managed"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// churn writes so many MiB of log, in a state that stays small.
func (u *user) churn(mib int) {
	for range mib {
		u.set("/churn", strings.Repeat("x", 1<<20))
		u.set("/churn", "")
	}
}

func retiredBytes(dir string) (bytes int64) {
	entries, _ := os.ReadDir(filepath.Join(dir, "member", "past"))
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

func TestThePastOutlivesThePurge(t *testing.T) {
	t.Parallel()
	o := server.Options{Client: server.FreeAddr(t), Args: []string{"--snapshot-count=10", "--wal-dir", t.TempDir()}}
	s := server.Start(t, o)
	u := connect(t, s.Endpoint)
	u.set("/d/a", "old")
	u.ok(u.v3.Put(u.ctx, "a", "old"))
	then := time.Now().Format(time.RFC3339Nano)
	accident := u.removeAll("/d")
	u.ok(u.v3.Delete(u.ctx, "a"))
	u.churn(64)
	restart := func(args ...string) {
		u.ok(nil, s.Stop())
		o.Dir, o.Args = s.Dir, append(o.Args, args...)
		s = server.Start(t, o)
	}
	restart()
	if retiredBytes(s.Dir) < 16<<20 {
		t.Fatalf("only %d bytes are retired", retiredBytes(s.Dir))
	}
	u.pando(0, "old\n", "get", "/d/a", "--at", then)
	u.pando(0, "old\n", "get", "--v3", "a", "--at", then)

	restart("--undo-size=9")
	server.Until(t, "the bound holds", func() bool { return retiredBytes(s.Dir) <= 9<<20 })
	s.AwaitLog(t, "undo reaches back less far")
	server.Eventually(t, "the index that is named is within reach", func() error { // a snapshot may move it
		out := u.pando(4, "the past reaches back to index", "undo", "/d", "--before", accident, "--yes")
		return u.command("get", "/churn", "--at", regexp.MustCompile(`back to index (\d+)`).FindStringSubmatch(out)[1]).Run()
	})
	u.pando(4, "Key not found", "ls", "/d")
}

func TestAMemberThatWasAway(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Args: []string{"--snapshot-count=100"}})
	leader := c.AwaitLeader()
	away := c.Without(leader)[0]
	u := connect(t, leader.Endpoint)
	u.set("/a", "first")
	u.pando(0, "", "share", "/s")
	away.Stop()
	put, err := u.v3.Put(u.ctx, "/s/k", "1")
	u.ok(nil, err)
	u.removeAll("/s")
	index := u.set("/a", "second")
	u.fill("/filler", 10_100) // more than the leader keeps in memory
	then := time.Now().Format(time.RFC3339Nano)
	u.set("/a", "third")
	away.Start()
	c.SameTree(c.Members()...)

	alone := connect(t, away.Endpoint)
	alone.pando(4, "the past reaches back to index", "get", "/a", "--at", index)
	connect(t, away.Endpoint, leader.Endpoint).pando(0, "second\n", "get", "/a", "--at", index)
	connect(t, away.Endpoint, leader.Endpoint).pando(0, "second\n", "get", "/a", "--at", then)
	alone.pando(0, "1 to create", "undo", "--no-sync=false", "--v3", "/s", "--dry-run", "--before", put.Header.Revision+1)

	// Its past goes on after the snapshot, also through changes of the members and without a quorum.
	index = u.set("/a", "fourth")
	late := c.Add(leader)
	c.Remove(late, leader)
	last := u.set("/a", "fifth")
	u.set("/a", "sixth")
	c.SameTree(c.Members()...)
	for _, m := range c.Without(away) {
		m.Kill()
	}
	alone.pando(0, "fourth\n", "get", "/a", "--at", index)
	alone.pando(0, "fourth\n", "get", "/a", "--at", last-1)
	alone.pando(0, "fifth\n", "get", "/a", "--at", last)
}

func TestUndoOfALargeDirectory(t *testing.T) {
	keys := 20_000
	if timing.Measuring() {
		keys = 100_000
	}
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
	u := connect(t, cluster.Endpoints(c.Members())...)
	u.fill("/big", keys)
	before, accident := u.content("/big"), u.removeAll("/big")
	c.KillAll()
	c.StartAll()
	other := connect(t, c.AwaitLeader().Endpoint)
	other.set("/other", "")

	var slowest time.Duration
	stop := server.Repeat(t, 10*time.Millisecond, func(int) {
		began := time.Now()
		_, _ = other.v2.Set(u.ctx, "/other", "", client.SetOptions{}) // a failure takes long
		slowest = max(slowest, time.Since(began))
	})
	began := time.Now()
	out := u.pando(0, fmt.Sprint(keys, " created"), "undo", "/big", "--before", accident, "--yes")
	timing.AtMost(t, "the undo", time.Since(began), time.Minute)
	stop()
	timing.AtMost(t, "the slowest other write", slowest, 100*time.Millisecond)
	if !strings.Contains(out, "undoing: 50%") || u.content("/big") != before {
		t.Errorf("no progress was shown, or the directory is not as it was:\n%s", out)
	}
}

// The second member is a read replica, which does not vote and never leads.
func TestUndoInASecureCluster(t *testing.T) {
	t.Parallel()
	members := managed.Start(t, 2)
	members[0].Pando(t, "share", "/d")
	members[0].Pando(t, "set", "/d/_a", "old")
	then := time.Now().Format(time.RFC3339Nano)
	for _, api := range []string{"--v3=false", "--v3"} {
		members[0].Pando(t, "rm", "-r", "/d")
		members[1].Pando(t, "undo", api, "--no-sync", "/d", "--to", then, "--yes")
		if got := members[0].Pando(t, "get", "--quorum", "/d/_a"); strings.TrimSpace(got) != "old" {
			t.Errorf("%s has brought back %q", api, got)
		}
	}
}

// TestV3LeavesNoLogBehind: the few v2 keys and shared keys between its writes keep their past.
func TestV3LeavesNoLogBehind(t *testing.T) {
	t.Parallel()
	o := server.Options{Client: server.FreeAddr(t), Args: []string{"--snapshot-count=10"}}
	s := server.Start(t, o)
	u := connect(t, s.Endpoint)
	u.pando(0, "", "share", "/s")
	lease, err := u.v3.Grant(u.ctx, 3600)
	u.ok(nil, err)
	var indexes []uint64
	for i := range 90 {
		u.ok(u.v3.Put(u.ctx, "/s/k", fmt.Sprint(i), clientv3.WithLease(lease.ID)))
		indexes = append(indexes, u.set("/a", fmt.Sprint(i)))
		u.ok(u.v3.Put(u.ctx, "large", strings.Repeat("x", 1<<20)))
	}
	server.Until(t, "the retired log has shrunk", func() bool {
		extracts, _ := filepath.Glob(filepath.Join(s.Dir, "member", "past", "*.entries"))
		return len(extracts) > 0 && retiredBytes(s.Dir) < 1<<20
	})
	u.ok(nil, s.Stop())
	o.Dir = s.Dir
	server.Start(t, o)
	for i, index := range indexes {
		r, past, err := u.v2.GetAt(u.ctx, "/", client.AtIndex(index), everything)
		if u.ok(nil, err); strings.Count(text(r.Node), fmt.Sprintf(`false "%d"`, i)) != 2 || len(past.Timed) != 1 {
			t.Fatalf("round %d has the leased keys %v in\n%s", i, past.Timed, text(r.Node))
		}
	}
}
