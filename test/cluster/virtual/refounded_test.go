//go:build long

package virtual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/internal/backup"
	"pando/internal/host/datadir"
	"pando/test/harness/inprocess"
)

// runRefounded grows a cluster from one member, and stops it. The first member then begins again on an
// empty disk, and accepts a write of the key "meanwhile".
func runRefounded(t *testing.T, story func(c *cluster, first *member, others []*member)) {
	run(t, usual(1), func(c *cluster) {
		first := c.members[0]
		c.grow()
		c.pass(3) // all have the founding's mark
		first.insist("GET", "/ui/cluster.json", "", "m1 names only itself")
		c.emptyDisks(first)
		first.put("meanwhile", "accepted")
		c.pass(1)
		story(c, first, c.without(first))
	})
}

// givesWay expects the member to end because of its earlier cluster, and to refuse the next start by itself.
func (m *member) givesWay() {
	m.c.t.Helper()
	m.c.pass(2)
	ended := m.kill()
	for _, other := range m.c.members {
		inprocess.Must(m.c.t, other.kill())
	}
	for _, err := range []error{ended, m.tryStart()} {
		if !strings.Contains(fmt.Sprint(err), "a member of an earlier cluster") {
			m.c.t.Fatalf("%v has not given way: %v", m, err)
		}
	}
}

func TestRefoundedServerKeepsItsWritesAside(t *testing.T) {
	runRefounded(t, func(c *cluster, first *member, others []*member) {
		inprocess.Must(c.t, first.kill())
		first.start() // a restart does not make it established
		others[0].start()
		first.givesWay()
		first.start("--repair")
		c.compare()

		rescued := c.newMember()
		rescued.bootstrap = []string{"--initial-cluster", rescued.name + "=" + rescued.peerURL()}
		aside := c.t.TempDir()
		inprocess.Must(c.t, os.Rename(filepath.Join(first.dir, datadir.SetAside), datadir.InMember(aside)))
		inprocess.Must(c.t, (&backup.Restore{File: aside, DataDir: rescued.dir}).Run())
		rescued.start()
		rescued.holds("meanwhile", "accepted")
	})
}

// standsItsGround starts members of the earlier cluster. The server has to keep its keys, and to report them.
func (m *member) standsItsGround(leftovers ...*member) {
	m.c.t.Helper()
	m.c.heal(leftovers...)
	m.c.pass(5)
	m.holds("meanwhile", "accepted")
	m.insist("GET", "/ui/cluster.json", "", "An earlier cluster still takes m1")
}

func TestRefoundedServerCanAbandonItsCluster(t *testing.T) {
	runRefounded(t, func(c *cluster, first *member, others []*member) {
		others[0].start()
		first.givesWay()
		for _, flag := range []string{"--force-new-cluster", "--force-new-cluster", "--repair=false", "--repair"} {
			first.start(flag)
			first.standsItsGround(others...)
			inprocess.Must(c.t, first.stop())
		}

		c.note("the decision does not cover the next founding")
		inprocess.Must(c.t, os.RemoveAll(datadir.InMember(first.dir)))
		first.start()
		first.givesWay()
	})
}

func TestForcedFoundingOutlastsARestart(t *testing.T) {
	runRefounded(t, func(c *cluster, first *member, others []*member) {
		first.loseDisk()
		first.start("--force-new-cluster")
		first.put("meanwhile", "accepted")
		inprocess.Must(c.t, first.stop())
		first.start()
		first.standsItsGround(others...)
	})
}

func TestAbandonedClusterStopsNoServerWithANewToken(t *testing.T) {
	for _, flag := range []string{"--repair=false", "--repair"} {
		runRefounded(t, func(c *cluster, first *member, others []*member) {
			first.loseDisk()
			first.bootstrap = append(first.bootstrap, "--initial-cluster-token", "new", flag)
			first.start()
			first.put("meanwhile", "accepted")
			first.standsItsGround(others[0])
			inprocess.Must(c.t, first.kill())
			first.start()
			first.standsItsGround(others...)
		})
	}
}

// The founder cannot ask one caller for its members, but learns of its cluster from the other caller in time.
func TestFounderListensPastASilentCaller(t *testing.T) {
	run(t, usual(0), func(c *cluster) {
		beginFromBackup(1)(c, func() {})
		first, silent, late := c.members[0], c.members[1], c.members[2]
		first.loseDisk()
		inprocess.Must(c.t, late.kill())
		c.network.Firewall(first.ip, silent.ip)
		first.start()
		c.pass(0.4)
		late.start()
		first.givesWay()
	})
}

// The old cluster has another ID, which would not stop a server that has served.
func TestFounderListensAgainUntilItHasServed(t *testing.T) {
	for _, listened := range []float64{0, 0.4} {
		run(t, usual(0), func(c *cluster) {
			beginFromBackup(1)(c, func() {})
			first := c.members[0]
			for _, m := range c.members {
				inprocess.Must(c.t, m.kill())
			}
			first.loseDisk()
			first.start()
			c.pass(listened)
			inprocess.Must(c.t, first.kill())
			c.pass(24 * 3600)
			c.members[1].start()
			first.start()
			first.givesWay()
		})
	}
}

func TestFirstRequestOfASingleServerWaitsBriefly(t *testing.T) {
	const atOnce = 100 * time.Millisecond
	for name, k := range map[string]struct {
		ip    string
		flags []string
		limit time.Duration
	}{
		"reachable by peers":      {"127.0.1.1", nil, time.Second},
		"a short request timeout": {"127.0.1.1", []string{"--request-timeout", "500ms"}, time.Second},
		"on localhost":            {"127.0.0.1", nil, atOnce},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, usual(0), func(c *cluster) {
				m := c.newMember()
				m.ip = k.ip
				for _, limit := range []time.Duration{k.limit, atOnce} { // a restart does not wait
					m.start(k.flags...)
					status, text, err := m.send(limit, "POST", kept("queue"), "")
					if status != 201 {
						c.t.Errorf("start %d: got %d %s, %v", m.starts, status, text, err)
					}
					inprocess.Must(c.t, m.stop())
				}
			})
		})
	}
}

func TestAbandonedClusterStopsNoEstablishedServer(t *testing.T) {
	for name, use := range map[string]func(*member){
		"an hour of service": func(m *member) { m.c.pass(3600) },
		"a restart after a day": func(m *member) {
			inprocess.Must(m.c.t, m.stop())
			m.c.pass(24 * 3600)
		},
		"a restart after many writes": func(m *member) {
			for range 1000 {
				m.put("busy", "1")
			}
			inprocess.Must(m.c.t, m.stop())
		},
	} {
		t.Run(name, func(t *testing.T) {
			runRefounded(t, func(c *cluster, first *member, others []*member) {
				use(first)
				first.start("--repair")
				first.standsItsGround(others...)
			})
		})
	}
}

// A new server gets the address of a dead member, whose cluster keeps calling there.
func TestReusedAddressStopsNoNewServer(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		m := c.members[0]
		m.loseDisk()
		m.name, m.bootstrap = "other", []string{"--initial-cluster", "other=" + m.peerURL()}
		m.start()
		c.pass(5)
		m.put("a", "1")
	})
}
