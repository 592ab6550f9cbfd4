//go:build long

package etcd3

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// run runs a command of the client, which has to print the texts and end with that status.
func run(t *testing.T, status int, command string, texts ...string) {
	t.Helper()
	out, got := server.TryPando(t, strings.Fields("--timeout 30s "+command)...)
	if got != status {
		t.Errorf("pando %s: status %d\n%s", command, got, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Errorf("pando %s does not say %q:\n%s", command, text, out)
		}
	}
}

// The check names a member whose etcd is down, and a move that begins there keeps the quorum.
func TestMoveBeginsAtTheMemberThatIsDown(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 3)
	a, b, c := g.Members()[0], g.Members()[1], g.Members()[2]
	g.agree()
	c.Stop()
	g.put(a, "k", "1")
	run(t, 4, "migrate check --endpoints "+a.Endpoint, "not ready for its live move", "Next: start pando on "+c.Name+" ")
	run(t, 2, "migrate check --endpoints "+c.Endpoint, "give its --data-dir")
	start(c, g.pando)
	g.exchange(b, g.pando)
	g.agree()
}

// TestCommands follows docs/migration.md: check, exchange, status, finish. Repeated exchanges keep
// two copies of etcd's directory.
func TestCommands(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2)
	a, b := g.Members()[0], g.Members()[1]
	all := " --endpoints " + strings.Join(cluster.Endpoints([]*cluster.Member{b, a}), ",")
	g.put(a, "k", "1")
	run(t, 0, "migrate check"+all, "member "+b.Name+": etcd 3.", "can move live", "Move a running cluster", "--learner")
	run(t, 1, "migrate check"+all+" --config-file /dev/null/none", "cannot move as it is", "cannot read the configuration file")
	run(t, 4, "migrate status"+all, "does not run Pando")
	a.Stop()
	before := server.Checksums(t, a.Dir)
	run(t, 0, "migrate check --data-dir "+a.Dir, "can move live", "only if every member runs at least")
	if !maps.Equal(server.Checksums(t, a.Dir), before) {
		t.Error("the check has changed the directory")
	}
	run(t, 1, "migrate check -o json --data-dir "+a.Dir+"/member", `"members":[]`, "no folder member")
	start(a, g.pando)
	run(t, 0, "migrate check"+all, "member "+a.Name+": Pando", "runs Pando already")
	run(t, 0, "migrate status"+all, "pando 1.", "etcd 3.", "last agreed", "directories agree on m0 and m1")
	run(t, 4, "migrate finish"+all, "runs etcd 3.")
	for range 2 {
		g.exchange(a, g.etcd)
		g.exchange(a, g.pando)
	}
	if kept, _ := filepath.Glob(filepath.Join(a.Dir, "member.before-pando*")); len(kept) != 2 {
		t.Errorf("kept: %v", kept)
	}
	b.Stop()
	run(t, 4, "migrate status"+all, "m1 were not compared: no answer")
	start(b, g.pando)
	run(t, 0, "migrate status"+all, "All members run Pando")
	run(t, 0, "migrate finish"+all, "has finished the move")
	run(t, 0, "migrate finish"+all, "Any earlier move is finished")
}

// TestThroughPublishedPorts: the advertised URLs lead nowhere, as outside the network of containers.
func TestThroughPublishedPorts(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 3, "--advertise-client-urls", "http://"+server.FreeAddr(t))
	a := g.Members()[0]
	all := " --endpoints " + strings.Join(cluster.Endpoints(g.Members()), ",")
	g.agree()
	run(t, 2, "migrate check --endpoints "+a.Endpoint, "no verdict", "m1 could not be asked", "m2 could not be asked", "in the members' network")
	run(t, 0, "migrate check"+all, "can move live")
	g.exchange(a, g.pando)
	run(t, 4, "migrate status --endpoints "+a.Endpoint, "m0 were not compared", "m1 were not compared", "m2 were not compared")
	run(t, 0, "migrate status"+all, "agree on m0, m1 and m2")
}
