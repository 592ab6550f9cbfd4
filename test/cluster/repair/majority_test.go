//go:build long

package repair

import (
	"errors"
	"os"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The database keeps what v3 did to a share only for the last two snapshots. Members that replayed
// the log without them lost the share, and outvoted the sound member.
func TestLostSnapshotsBesideAShare(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	m := all[0]
	server.Pando(t, "share", "--endpoints", m.Endpoint, "/s")
	says(t, m, "/v3/kv/put", `{"key":"L3Mvaw==","value":"bmV3"}`, 200, "revision") // /s/k is new
	for range 4 {                                                                  // each stop writes a snapshot
		m.Stop()
		m.Start()
		m.MustPut("/other", value)
	}
	m.Stop()
	remove(t, m.Dir+"/member/snap/*.snap")
	refused(t, m, "v2 would lose writes to shared directories", "--repair=false")
	m.Launch("--repair")
	m.AwaitLog(repaired)
	whole(t, c)
	says(t, m, "/v2/keys/s/k", "", 200, `"new"`)
}

func TestForkedLogStopsItsMember(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"append", "snapshot", "same term"} {
		t.Run(by, func(t *testing.T) { forkedLogStopsItsMember(t, by) })
	}
}

func forkedLogStopsItsMember(t *testing.T, by string) {
	t.Parallel()
	c, all := start(t, 3)
	survivor, others := all[0], all[1:]
	restart := func(members []*cluster.Member, meanwhile func(*cluster.Member)) {
		for _, m := range members {
			m.Kill()
		}
		for _, m := range members {
			meanwhile(m)
			m.Launch()
		}
		for _, m := range members {
			says(t, m, "/v2/keys/queue", "value=1", 201, "create")
		}
	}
	restart(others, func(m *cluster.Member) { must.Succeed(t, os.CopyFS(m.Dir+".old", os.DirFS(m.Dir))) })
	for i := range 6 { // more terms than a restart takes
		c.MoveLeader(others[i%2])
	}
	for range 50 {
		survivor.MustPut("/lost", value)
	}
	term := termOf(t, survivor)
	if by == "same term" {
		survivor.Stop() // a snapshot covers its log
	} else {
		term++
	}
	survivor.Kill()
	restart(others, func(m *cluster.Member) {
		must.Succeed(t, errors.Join(os.RemoveAll(m.Dir), os.Rename(m.Dir+".old", m.Dir)))
	})
	c.Removed(survivor) // MoveLeader does not wait for it
	for i := 0; termOf(t, others[0]) < term; i++ {
		c.MoveLeader(others[i%2])
	}
	if by == "snapshot" {
		for range 100 {
			others[0].MustPut("/other", value)
		}
		for _, m := range others {
			m.Stop()
		}
		restart(others, func(*cluster.Member) {})
	}
	for range 2 {
		survivor.Launch()
		survivor.AwaitLog("the logs have forked")
		survivor.Kill()
	}
	if _, err := os.Stat(survivor.Dir + "/member.damaged"); err == nil {
		t.Error("the only copy of some writes was moved aside")
	}
	others[0].MustPut("/after", value)
	for _, m := range others {
		m.Kill()
	}
	survivor.Launch("--force-new-cluster")
	says(t, survivor, "/v2/keys/lost", "", 200, value)
}

func termOf(t *testing.T, m *cluster.Member) uint64 {
	a, err := m.Get("/k")
	must.Succeed(t, err)
	return a.Term
}
