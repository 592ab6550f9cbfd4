//go:build long

package consistency

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

const scrubOften = "--scrub-every=50ms"

// TestScrubQuarantines: it takes no comparison, and the quarantine outlasts a restart.
func TestScrubQuarantines(t *testing.T) {
	t.Parallel()
	c, all := withKeys(t, cluster.Options{Size: 3, Args: []string{scrubOften, never}, Insist: true})
	m := c.AwaitLeader()
	alter(t, m, good, flipped)
	server.AwaitAnswer(t, m.Endpoint+"/v2/keys/k", 503, "has a damaged v3 database")
	other := c.AwaitLeader(c.Without(m)...)
	alarms(t, other, 1)
	m.Kill()
	m.Launch()
	neverServes(t, m)
	replace(c, m, other)
	hasKey(t, all...)
	alarms(t, other, 0)
}

// TestDamagedMajorityOutvotesNobody: two members have the same wrong value.
func TestDamagedMajorityOutvotesNobody(t *testing.T) {
	t.Parallel()
	_, all := withKeys(t, cluster.Options{Size: 3, Args: []string{often}})
	for _, m := range all[1:] {
		m.Stop()
		alter(t, m, good, flipped)
		m.Launch()
		neverServes(t, m)
	}
	alarms(t, all[0], 2)
	hasKey(t, all[0])
	for _, m := range all[1:] {
		m.Stop()
		alter(t, m, flipped, good)
		m.Start()
	}
	alarms(t, all[0], 0)
	hasKey(t, all...)
}

// TestDamagedDatabaseIsNotSent: nobody has noticed the damage when a new member needs a snapshot.
func TestDamagedDatabaseIsNotSent(t *testing.T) {
	t.Parallel()
	c, _ := withKeys(t, cluster.Options{Size: 3, Args: []string{never, unchecked}, Insist: true})
	leader := c.AwaitLeader()
	alter(t, leader, good, flipped)
	added := c.Add(leader)
	added.Start()
	hasKey(t, added)
}

func TestScrubHealsEveryMembersLog(t *testing.T) {
	t.Parallel()
	_, all := withKeys(t, cluster.Options{Size: 3, Args: []string{scrubOften, often}})
	for _, m := range all {
		if strings.Contains(m.Log(), "damaged") {
			t.Fatalf("%v has raised a false alarm", m)
		}
		logs, _ := filepath.Glob(filepath.Join(m.Dir, "member", "wal", "*.wal"))
		must.Succeed(t, os.Truncate(logs[len(logs)-1], 10))
		m.AwaitLog("healed the damage")
		m.Kill()
		m.Start()
	}
	hasKey(t, all...)
	agree(t, all...)
}
