//go:build long

package repair

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// disk keeps its files while it is not mounted.
type disk struct {
	t         *testing.T
	files, at string
}

// moveToDisk moves the files of a directory to a disk, which is not mounted there yet.
func moveToDisk(t *testing.T, dir string) disk {
	d := disk{t, server.SmallDisk(t, "300m"), dir}
	must.Succeed(t, os.CopyFS(d.files, os.DirFS(dir)))
	remove(t, dir+"/*")
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }) // if it is mounted
	return d
}

func (d disk) mount()   { must.Succeed(d.t, syscall.Mount(d.files, d.at, "", syscall.MS_BIND, "")) }
func (d disk) unmount() { must.Succeed(d.t, syscall.Unmount(d.at, syscall.MNT_DETACH)) }

// moveLog gives a stopped member a directory for --wal-dir.
func moveLog(t *testing.T, m *cluster.Member) string {
	dir := t.TempDir() + "/logs"
	must.Succeed(t, os.Rename(m.Dir+"/member/wal", dir))
	return dir
}

func TestLateLogDisk(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	m, id := all[0], all[0].ID(all[1])
	m.Stop()
	d := moveToDisk(t, moveLog(t, m))
	d.mount()
	m.Start("--wal-dir", d.at)
	m.Kill()
	d.unmount()
	refused(t, m, "a disk is not mounted", "--wal-dir", d.at, "--repair=false")
	m.Launch("--wal-dir", d.at)
	waits(t, m, "waits for its disk")
	d.mount()
	whole(t, c)
	if m.ID(m) != id {
		t.Error("the member was replaced")
	}

	m.Kill()
	remove(t, d.at+"/*") // a mounted disk without the log has lost it
	m.Launch("--wal-dir", d.at)
	m.AwaitLog(repaired)
	whole(t, c)
}

func TestLateDataDisksAfterAPowerCut(t *testing.T) {
	t.Parallel()
	for text, late := range map[string]int{"Mount the disks": 2, "ready to serve": 3} {
		t.Run(text, func(t *testing.T) {
			c, all := start(t, 3)
			var disks []disk
			for _, m := range all[:late] {
				m.Kill()
				disks = append(disks, moveToDisk(t, m.Dir))
			}
			for _, m := range all[:late] {
				m.Launch()
			}
			for _, m := range all[:late] {
				m.AwaitLog(text)
			}
			for i, d := range disks {
				c.Isolate(all[i]) // so that the order of the mounts does not matter
				d.mount()
				all[i].AwaitLog("starting again")
			}
			c.Heal()
			whole(t, c)
		})
	}
}

// Disks without a founding mark, as etcd leaves them, need the restart of docs/reference/troubleshooting.md.
func TestAllDisksAreLateAndHaveNoMark(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	var disks []disk
	for _, m := range all {
		m.Kill()
		must.Succeed(t, os.RemoveAll(m.Dir+"/member/founding"))
		disks = append(disks, moveToDisk(t, m.Dir))
	}
	c.LaunchAll()
	for _, m := range all {
		m.AwaitLog("ready to serve")
	}
	for i, d := range disks {
		d.mount()
		all[i].AwaitLog("hidden by a disk")
	}
	for _, m := range all {
		m.Terminate()
		m.Exits(1) // its files are not in its data directory
	}
	c.LaunchAll()
	whole(t, c)
	all[0].MustPut("/after", value)
}

// Nothing tells these members that a disk is missing, so they are repaired beneath the mount point.
func TestDiskReturnsAfterARepair(t *testing.T) {
	t.Parallel()
	for _, late := range []string{"only disk", "log", "data"} {
		t.Run(late, func(t *testing.T) {
			c, all := start(t, 3)
			m := all[0]
			m.Stop()
			logs := m.Dir + "/member/wal"
			if late != "only disk" {
				logs = moveLog(t, m)
				m.Start("--wal-dir", logs)
				m.Stop()
			}
			dir := m.Dir
			if late == "log" {
				dir = logs
			}
			d := moveToDisk(t, dir)
			m.Launch("--wal-dir", logs)
			m.AwaitLog(repaired)
			whole(t, c)
			d.mount()
			server.Until(t, "a second repair", func() bool { return strings.Count(m.Log(), repaired) == 2 })
			whole(t, c)
			m.Stop()
			m.Start("--wal-dir", logs)
			m.MustPut("/after", value)
		})
	}
}

// catchUpBeneath is startBeneath, followed by a write that the late members acknowledge.
func catchUpBeneath(t *testing.T, c *cluster.Cluster, late int) []disk {
	disks := startBeneath(t, c, late)
	whole(t, c)
	c.Members()[0].MustPut("/beneath", value)
	return disks
}

// startBeneath restarts a cluster, the late members first and without their disks. Without
// --repair, they take the silence of their peers for a new cluster, and begin under their old IDs.
func startBeneath(t *testing.T, c *cluster.Cluster, late int) (disks []disk) {
	all := c.Members()
	for _, m := range all {
		server.Eventually(t, "the mark on the disk", func() error {
			_, err := m.StoredMark()
			return err
		})
	}
	c.KillAll()
	for _, m := range all[:late] {
		disks = append(disks, moveToDisk(t, m.Dir))
		m.Launch("--repair=false")
		m.AwaitLog("serving peer requests")
	}
	for _, m := range all[late:] {
		m.Launch()
	}
	return disks
}

// The disk arrives after the leader's first message, and before its snapshot.
func TestHiddenMemberThatNeedsASnapshotSaysSo(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3, "--snapshot-count", "10")
	m := all[0]
	for i := range 30 {
		all[1].MustPut(fmt.Sprint("/large/", i), strings.Repeat("v", 100_000))
	}
	all[1].AwaitLog("snapshot written")
	all[2].AwaitLog("snapshot written")
	c.Narrow(m, 10_000)
	d := startBeneath(t, c, 1)[0]
	m.AwaitLog("is the leader")
	d.mount()
	m.AwaitLog("this member cannot catch up")
	m.AwaitLog("hidden by a disk")
	c.Heal()
	m.Kill()
	m.Launch()
	whole(t, c)
	says(t, m, "/v2/keys/k", "", 200, value)
}

// The member has acknowledged writes, so it must not return to its disk by itself.
func TestMemberCatchesUpBeneathItsMountPoint(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"a mark", "no mark"} {
		t.Run(content, func(t *testing.T) {
			c, all := start(t, 3)
			m, d := all[0], catchUpBeneath(t, c, 1)[0]
			if content == "no mark" { // as etcd leaves it
				remove(t, d.files+"/member/founding")
			}
			d.mount()
			m.AwaitLog("writes are refused")
			m.AwaitLog("hidden by a disk")
			all[1].MustPut("/meanwhile", value)
			timing.Hold(2 * time.Second)
			if strings.Contains(m.Log(), "starting again") {
				t.Fatal("the member has returned to its outdated disk")
			}
			m.Kill()
			m.Launch()
			whole(t, c)
			says(t, m, "/v2/keys/beneath", "", 200, value)
			says(t, m, "/v2/keys/meanwhile", "", 200, value)
		})
	}
}

// These are the steps of docs/reference/troubleshooting.md.
func TestHiddenMembersAreRepairedOneAtATime(t *testing.T) {
	t.Parallel()
	c, all := start(t, 5)
	disks := catchUpBeneath(t, c, 2)
	for i, d := range disks {
		d.mount()
		all[i].AwaitLog("hidden by a disk")
	}
	for i, d := range disks {
		d.unmount()
		says(t, all[i], "/v2/keys/queue", "value=1", 201, "create")
		all[i].MustPut("/unmounted", value)
	}
	for i, d := range disks {
		all[i].Stop()
		d.mount()
		all[i].Launch()
		whole(t, c)
		says(t, all[i], "/v2/keys/beneath", "", 200, value)
		says(t, all[i], "/v2/keys/unmounted", "", 200, value)
	}
}

// The empty server beneath the mount points has the same IDs as the real one, and a longer log.
func TestOneOfTwoDisksReturns(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"data", "log", "data without notes", "log without notes"} {
		t.Run(first, func(t *testing.T) {
			c, all := start(t, 1)
			m := all[0]
			m.Stop()
			logs := moveLog(t, m)
			if !strings.HasSuffix(first, "without notes") { // as etcd leaves it
				m.Start("--wal-dir", logs)
				m.Stop()
			}
			early, late := moveToDisk(t, m.Dir), moveToDisk(t, logs)
			if strings.HasPrefix(first, "log") {
				early, late = late, early
			}
			m.Start("--wal-dir", logs)
			for range 20 {
				says(t, m, "/v3/kv/put", `{"key":"aw=="}`, 200, "revision")
			}
			m.Kill()
			early.mount()
			refused(t, m, "was not written with the data", "--wal-dir", logs, "--repair=false")
			m.Launch("--wal-dir", logs)
			waits(t, m, "waits for its disk")
			late.mount()
			whole(t, c)
		})
	}
}

func TestLateDiskOfAJoiner(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 2)
	all[0].Pando(t, "set", "/k", value)
	all[0].Kill()
	m := all[1]
	m.Kill()
	d := moveToDisk(t, m.Dir)
	m.Restart(t)
	m.AwaitLog(t, all[0].Options.Peer)
	d.mount()
	m.AwaitLog(t, "already initialized as member")
	all[0].Restart(t)
	m.Await(t)
	if got := m.Pando(t, "get", "--quorum", "/k"); got != value+"\n" {
		t.Errorf("got %q", got)
	}
}

// The token has replaced the member, and its successor has not caught up yet.
func TestDiskReturnsDuringAJoin(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 2)
	m := all[1]
	m.Kill()
	d := moveToDisk(t, m.Dir)
	m.Restart(t)
	m.AwaitLog(t, "admitted to the cluster")
	m.Kill()
	d.mount()
	m.Restart(t)
	m.AwaitLog(t, repaired)
	m.Await(t)
}

func TestMemberDoesNotMoveToAnEmptyDiskOrAnOldCopy(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"nothing", "a copy"} {
		t.Run(content, func(t *testing.T) {
			_, all := start(t, 1)
			m := all[0]
			d := disk{t, server.SmallDisk(t, "300m"), m.Dir}
			if content == "a copy" {
				m.Stop()
				must.Succeed(t, os.CopyFS(d.files, os.DirFS(m.Dir)))
				m.Start()
			}
			m.MustPut("/later", value)
			d.mount()
			defer d.unmount()
			m.AwaitLog("writes are refused")
			m.AwaitLog("hidden by a disk")
			timing.Hold(3 * time.Second)
			says(t, m, "/v2/keys/later", "", 200, value)
		})
	}
}
