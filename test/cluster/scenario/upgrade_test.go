//go:build long

package scenario

import (
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// An operator upgrades a cluster of 1.0.0 one member at a time, against the manual. The two releases
// exchange no entries, and the release that has the majority keeps writing.
func TestRelease10IsKeptOut(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Binary: cluster.At(t, server.Release(t, "1.0.0"))})
	first, second, last := c.Members()[0], c.Members()[1], c.Members()[2]
	upgrade := func(m *cluster.Member) {
		m.Stop()
		m.Become(cluster.At(t, ""))
		m.Launch()
	}
	write := func(m *cluster.Member, value string) {
		server.Until(t, "a write at "+m.Name, func() bool {
			a, err := m.Put("/k", value)
			return err == nil && a.OK()
		})
	}
	keepsOut := func(upgraded, old *cluster.Member) {
		upgraded.AwaitLog(old.Name + " runs pando 1.0")
		server.Until(t, "a failing status that names "+old.Name, func() bool {
			out, err := exec.Command(server.Build(t), "status", "--endpoints", upgraded.Endpoint).Output()
			return err != nil && strings.Contains(string(out), old.Name+" runs a release that is too old")
		})
	}
	write(first, "before")
	c.SameTree()

	upgrade(first)
	write(last, "by the old majority")
	keepsOut(first, last)
	if strings.Contains(first.Log(), "ready to serve") || first.Value("/k") == "by the old majority" {
		t.Fatal("the upgraded member follows a leader of 1.0.0")
	}

	upgrade(second)
	server.Until(t, "the old majority's write", func() bool { return first.Value("/k") == "by the old majority" })
	write(first, "by the new majority")
	keepsOut(second, last)
	if got := last.Value("/k"); got != "by the old majority" {
		t.Fatalf("the member of 1.0.0 has %q", got)
	}

	upgrade(last)
	write(last, "after")
	c.SameTree()
}
