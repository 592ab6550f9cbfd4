//go:build long

package repair

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// outrun leaves the members with no entry in memory that an absent one could go on from.
func outrun(t *testing.T, members []*cluster.Member) {
	for range 50 {
		members[0].MustPut("/other", value)
	}
	for _, m := range members {
		m.Stop()
	}
	launch(t, members)
}

func launch(t *testing.T, members []*cluster.Member) {
	for _, m := range members {
		m.Launch()
	}
	for _, m := range members {
		says(t, m, "/v2/keys/queue", "value=1", 201, "create")
	}
}

// catchUp starts a member that needs a snapshot, and returns its copies.
func catchUp(t *testing.T, c *cluster.Cluster, m *cluster.Member) []string {
	m.Launch()
	m.AwaitLog("installed a snapshot")
	whole(t, c)
	copies, _ := filepath.Glob(m.Dir + "/member/replaced-*")
	return copies
}

func TestComparedDataIsNotCopied(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3, "--repair=false", "--snapshot-count=10")
	c.MoveLeader(all[1])
	all[0].MustPut("/last", value)
	all[0].Stop()
	outrun(t, all[1:])
	if copies := catchUp(t, c, all[0]); len(copies) > 0 {
		t.Errorf("got %v", copies)
	}
}

// Two disks are rolled back. When the third member returns, they have purged the log that shows the fork.
func TestReplacedDataCanBeRestored(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*cluster.Member){"killed": (*cluster.Member).Kill, "stopped": (*cluster.Member).Stop} {
		t.Run(name, func(t *testing.T) { replacedDataCanBeRestored(t, end) })
	}
}

// hiddenFork returns the member that alone has the key "lost", in both APIs. It does not run.
func hiddenFork(t *testing.T, end func(*cluster.Member)) (*cluster.Cluster, *cluster.Member) {
	c, all := start(t, 3, "--repair=false", "--snapshot-count=10", "--max-wals=1")
	survivor, others := all[0], all[1:]
	for _, m := range others {
		m.Kill()
		must.Succeed(t, os.CopyFS(m.Dir+".old", os.DirFS(m.Dir)))
	}
	launch(t, others)
	survivor.MustPut("/lost", value)
	says(t, survivor, "/v3/kv/put", `{"key":"bG9zdA==","value":"`+inBase64+`"}`, 200, "revision")
	end(survivor) // a leader that stops hands over, and may log an entry of the next term
	says(t, others[0], "/v2/keys/queue", "value=1", 201, "create")
	term := termOf(t, others[0])
	for _, m := range others {
		m.Kill()
		must.Succeed(t, errors.Join(os.RemoveAll(m.Dir), os.Rename(m.Dir+".old", m.Dir)))
	}
	launch(t, others)
	for termOf(t, others[0]) < term { // a snapshot of an earlier term would show the fork
		outrun(t, others)
	}
	for _, m := range others {
		server.Until(t, "the first log file is purged", func() bool {
			m.MustPut("/other", strings.Repeat("x", 200<<10))
			first, _ := filepath.Glob(m.Dir + "/member/wal/0000000000000000-*.wal")
			return len(first) == 0
		})
	}
	outrun(t, others)
	return c, survivor
}

// rescue finds the lost keys in the member's only copy.
func rescue(t *testing.T, survivor *cluster.Member, copies []string) {
	says(t, survivor, "/v2/keys/lost", "", 404, "")
	if len(copies) != 1 {
		t.Fatalf("the copies are %v", copies)
	}
	rescued := cluster.New(t, cluster.Options{Size: 1}).Members()[0]
	server.Pando(t, "restore", copies[0], "--data-dir", rescued.Dir)
	rescued.Launch()
	says(t, rescued, "/v2/keys/lost", "", 200, value)
	says(t, rescued, "/v3/kv/range", `{"key":"bG9zdA=="}`, 200, inBase64)
}

func replacedDataCanBeRestored(t *testing.T, end func(*cluster.Member)) {
	c, survivor := hiddenFork(t, end)
	copies := catchUp(t, c, survivor)
	rescue(t, survivor, copies)

	survivor.Stop()
	survivor.Launch()
	whole(t, c)

	survivor.Kill()
	remove(t, survivor.Dir+"/member/[^r]*") // a start on the copy would be a rollback itself
	server.Launch(t, server.Options{Dir: survivor.Dir}).Exits(t, 1, "pando restore "+copies[0])
}

// onSmallDisk moves a member that does not run to a disk of 200 MiB.
func onSmallDisk(t *testing.T, m *cluster.Member) {
	disk := server.SmallDisk(t, "200m")
	must.Succeed(t, os.CopyFS(disk, os.DirFS(m.Dir)))
	m.Dir = disk
}

// leaveFree shrinks a small disk.
func leaveFree(t *testing.T, disk string, bytes int64) {
	var now syscall.Statfs_t
	must.Succeed(t, syscall.Statfs(disk, &now))
	size := int64(now.Blocks-now.Bfree)*int64(now.Bsize) + bytes
	must.Succeed(t, syscall.Mount("tmpfs", disk, "tmpfs", syscall.MS_REMOUNT, fmt.Sprint("size=", size)))
}

func TestSnapshotDoesNotWaitForRoomForACopy(t *testing.T) {
	t.Parallel()
	c, survivor := hiddenFork(t, (*cluster.Member).Stop)
	onSmallDisk(t, survivor)
	other := c.Without(survivor)[0]
	snapshots, _ := filepath.Glob(other.Dir + "/member/snap/*.snap")
	newest, err := os.Stat(snapshots[len(snapshots)-1])
	must.Succeed(t, err)
	leaveFree(t, survivor.Dir, newest.Size()+15<<20) // a running log takes 9 MiB more, and its copy 8
	if copies := catchUp(t, c, survivor); len(copies) > 0 {
		t.Errorf("got %v", copies)
	}
	survivor.AwaitLog("No copy can be kept")
	other.Stop()
	says(t, survivor, "/v2/keys/queue", "value=1", 201, "create")
}

func TestCopyGivesWayToWrites(t *testing.T) {
	t.Parallel()
	c, survivor := hiddenFork(t, (*cluster.Member).Stop)
	onSmallDisk(t, survivor)
	rescue(t, survivor, catchUp(t, c, survivor))
	const put = `{"key":"eA=="}`
	says(t, survivor, "/v3/kv/put", put, 200, "revision")
	leaveFree(t, survivor.Dir, 16<<20) // a put needs 32 MiB
	survivor.AwaitLog("a copy of replaced data is removed")
	says(t, survivor, "/v3/kv/put", put, 200, "revision")
}
