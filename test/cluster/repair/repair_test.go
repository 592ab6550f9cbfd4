package repair

import (
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestDamagedLog(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	m, old := all[0], all[0].ID(all[1])
	m.Stop()
	flipLog(t, m.Dir)
	before := server.Checksums(t, m.Dir+"/member")
	refused(t, m, "With --repair", "--repair=false")

	m.Launch()
	m.AwaitLog(repaired)
	whole(t, c)
	id := m.ID(m)
	if signs := regexp.MustCompile(repaired + ".*log.*" + old + ".*" + id); id == old || !signs.MatchString(m.Log()) {
		t.Errorf("%s became %s, and the log has no %s", old, id, signs)
	}
	says(t, m, "/metrics", "", 200, `pando_repairs_total\{cause="log"\} 1`)
	says(t, all[1], "/v2/history", "", 200, "member-repair.*"+old)
	if kept := server.Checksums(t, m.Dir+"/member.damaged"); !maps.Equal(before, kept) {
		t.Errorf("of %v, these were kept: %v", before, kept)
	}

	m.MustPut("/again", value)
	m.Stop()
	flipLog(t, m.Dir)
	refused(t, m, "replace the disk")
	remove(t, m.Dir+"/member/wal")
	must.Succeed(t, os.Remove(m.Dir+"/member/snap/db"))
	if refused(t, m, "holds no log"); strings.Contains(m.Log(), "Rename") {
		t.Error("the member advises going back to its damaged files")
	}
	remove(t, m.Dir+"/member") // an empty directory is always repaired
	m.Launch()
	m.AwaitLog(repaired)
	whole(t, c)
}

func TestFoundingNeedsEveryMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3, Args: []string{"--repair"}})
	all := c.Members()
	all[0].Launch()
	all[1].Launch()
	waits(t, all[0], all[2].PeerURL+" does not answer")
	all[1].Stop()
	all[1].Launch()
	all[2].Launch()
	c.AwaitReady(all...)
	all[2].MustPut("/k", value)

	c.StopAll()
	for _, m := range all[:2] {
		m.Wipe()
		m.Launch()
	}
	waits(t, all[0], all[2].PeerURL+" does not answer")
	all[2].Launch()
	waits(t, all[0], all[2].PeerURL+" has data")
	all[0].AwaitLog("run `pando recover` on")
	says(t, all[2], "/v2/keys/k", "", 200, value)
}

// The manual of the Helm chart relies on this.
func TestStateExistingFoundsNoCluster(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c, all := start(t, 3)
	lose := func(members ...*cluster.Member) {
		for _, m := range members {
			m.Kill()
		}
		for _, m := range members {
			m.Wipe()
			m.Launch("--initial-cluster-state=existing")
		}
	}
	lose(all[0])
	whole(t, c)
	lose(all...)
	waits(t, all[0], all[1].PeerURL+" waits for a repair; "+all[2].PeerURL+" waits for a repair")
}
