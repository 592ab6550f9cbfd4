//go:build long

package admincmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

const runsAlone = " is a cluster of its own"

// statusAt returns the first output of `pando status` that has the member's own overview.
func statusAt(t *testing.T, m *cluster.Member) (out string) {
	t.Helper()
	server.Until(t, "an overview", func() bool {
		out, _ = server.TryPando(t, "status", "--endpoints", m.Endpoint)
		return strings.Contains(out, "Last backup")
	})
	return out
}

func expectNoMismatch(t *testing.T, m *cluster.Member) {
	t.Helper()
	mismatch := regexp.MustCompile(`(?m)^(m\d` + runsAlone + `|Note: m\d has the peer URL)`)
	server.Eventually(t, "no mismatch", func() error { // the leader reuses its overview for a second
		if out := statusAt(t, m); mismatch.MatchString(out) {
			return fmt.Errorf("%s: %s", m.Name, out)
		}
		return nil
	})
	if log := m.Log(); strings.Contains(log, runsAlone) || strings.Contains(log, "in its settings") {
		t.Errorf("%s has logged a mismatch", m.Name)
	}
}

// advisedUpdate returns the command with which `pando status` would register a member's URL.
func advisedUpdate(t *testing.T, m *cluster.Member, url string) string {
	t.Helper()
	pattern := `member update \w+ ` + url
	awaitStatus(t, m.Endpoint, `(If you choose|If that URL works, correct --initial-).*`+pattern)
	return regexp.MustCompile(pattern).FindString(statusAt(t, m))
}

// runAlone is a trial start on the member's directory, with another name and peer URL.
func runAlone(t *testing.T, m *cluster.Member, binary string) {
	s := server.Start(t, server.Options{Binary: binary, Dir: m.Dir, Args: []string{"--enable-v2"}})
	server.Put(t, s.Endpoint, "/from", m.Name)
	must.Succeed(t, s.Stop())
}

func TestTheAdviceUnitesSeparateClusters(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testing.T, *cluster.Member){
		"trial": func(t *testing.T, m *cluster.Member) { runAlone(t, m, "") },
		"etcd": func(t *testing.T, m *cluster.Member) {
			need.Test(t, need.Program("etcd"))
			runAlone(t, m, "etcd")
		},
		"restore": func(t *testing.T, m *cluster.Member) {
			s, file := server.Start(t, server.Options{}), filepath.Join(t.TempDir(), "backup")
			server.Put(t, s.Endpoint, "/from", m.Name)
			clitest.Run(t, s, "member remove "+strings.Fields(clitest.Run(t, s, "member add gone http://"+server.FreeAddr(t)))[6])
			clitest.Run(t, s, "backup "+file)
			s.Kill()
			m.Wipe()
			must.Return(t)(server.Etcdctl(t, "snapshot", "restore", file, "--data-dir", m.Dir).Output())
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster.New(t, cluster.Options{Size: 3, Direct: true, Args: []string{"--enable-v2"}})
			for _, m := range c.Members() {
				prepare(t, m)
				m.Launch()
				awaitStatus(t, m.Endpoint, "\n"+m.Name+runsAlone)
				m.AwaitLog(m.Name + runsAlone)
			}
			chosen := c.Members()[2]
			clitest.Run(t, chosen.Process(), advisedUpdate(t, chosen, chosen.PeerURL))
			for _, m := range c.Without(chosen) {
				m.Stop()
			}
			for _, m := range c.Without(chosen) {
				clitest.Run(t, chosen.Process(), "member add "+m.Name+" "+m.PeerURL)
				server.Pando(t, "rejoin", chosen.PeerURL, "--data-dir", m.Dir)
				m.Start()
				expectNoMismatch(t, m)
				kept, _ := filepath.Glob(filepath.Join(m.Dir, ".keep", "*"))
				aside := server.Start(t, server.Options{Dir: kept[0], Args: []string{"--enable-v2"}})
				if m.Value("/from") != chosen.Name || !strings.Contains(clitest.Run(t, aside, "export /"), m.Name) {
					t.Errorf("%s has lost a key", m.Name)
				}
			}
			awaitStatus(t, chosen.Endpoint, "3 of 3 members")
			chosen.CheckStatus(nil)
		})
	}
}

func TestStatusOfAnAddedMemberThatHasRunAlone(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1, Direct: true})
	first := c.Members()[0]
	added := c.Add(first)
	awaitStatus(t, first.Endpoint, `The new member \w+ cannot be reached.\n.*`+added.PeerURL+".*connection refused")
	runAlone(t, added, "")
	added.Launch()
	awaitStatus(t, first.Endpoint, `cannot be reached.\n.*cluster ID mismatch`)
	awaitStatus(t, added.Endpoint, "\nm1"+runsAlone)
	added.Stop()
	must.Succeed(t, os.Rename(added.Dir, added.Dir+".aside"))
	added.Start()
	first.CheckStatus(nil)
}

func TestOrdinaryClustersHaveNoMismatch(t *testing.T) {
	t.Parallel()
	shrink := func(_ *testing.T, c *cluster.Cluster, m *cluster.Member) { c.Remove(c.Members()[1], m) }
	for name, story := range map[string]struct {
		founders int
		etcd     bool
		change   func(*testing.T, *cluster.Cluster, *cluster.Member)
	}{
		"shrunken":            {2, false, shrink},
		"shrunken under etcd": {2, true, shrink},
		"grown and shrunken": {1, false, func(t *testing.T, c *cluster.Cluster, m *cluster.Member) {
			c.Add(m).Start()
			m.Args = []string{"--initial-cluster", c.InitialCluster()}
			shrink(t, c, m)
		}},
		"forced": {2, false, func(_ *testing.T, c *cluster.Cluster, m *cluster.Member) {
			c.KillAll()
			m.Start("--force-new-cluster")
		}},
		"restored": {2, false, func(t *testing.T, c *cluster.Cluster, m *cluster.Member) {
			file := filepath.Join(t.TempDir(), "backup")
			clitest.Run(t, m.Process(), "backup "+file)
			c.Restore(file)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			o := cluster.Options{Size: story.founders, Direct: true, Args: []string{"--enable-v2"}}
			if story.etcd {
				need.Test(t, need.Program("etcd"))
				o.Binary = cluster.At(t, "etcd")
			}
			c := cluster.Start(t, o)
			m := c.Members()[0]
			story.change(t, c, m)
			m.Stop()
			m.Become(cluster.Binary{})
			m.Start()
			expectNoMismatch(t, m)
		})
	}
}

func TestTheAdviceMovesPeerURLsToHTTPS(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Args: []string{"--peer-auto-tls"}})
	secure := func(urls string) string { return strings.ReplaceAll(urls, "http:", "https:") }
	flags := func(m *cluster.Member) []string {
		url := secure(m.PeerURL)
		return []string{"--listen-peer-urls", url, "--initial-advertise-peer-urls", url, "--initial-cluster", secure(c.InitialCluster())}
	}
	c.KillAll()
	var updates []string
	for _, m := range c.Members() {
		m.Launch(flags(m)...)
		updates = append(updates, advisedUpdate(t, m, secure(m.PeerURL)))
		m.AwaitLog(secure(m.PeerURL) + " in its settings, but " + m.PeerURL)
	}
	c.KillAll()
	c.StartAll()
	for i, m := range c.Members() {
		clitest.Run(t, c.AwaitLeader().Process(), updates[i])
		m.Stop()
		m.Start(flags(m)...)
		expectNoMismatch(t, m)
	}
	c.AwaitLeader().CheckStatus(nil)
}
