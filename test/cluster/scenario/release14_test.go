//go:build long

package scenario

import (
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/sick"
	"pando/test/harness/server"
)

// A directory that is blank under this release catches up under 1.4.0, which does not know that fact.
// Afterwards the member must serve without a quorum, and vote, as any member does.
func TestBlankDirectoryCatchesUpUnderRelease14(t *testing.T) {
	t.Parallel()
	old := cluster.At(t, server.Release(t, "1.4.0"))
	c := cluster.Start(t, cluster.Options{Size: 3, Binary: old, Insist: true})
	m, other := c.Members()[0], c.Members()[1]
	other.MustPut("/k", "kept")
	m.Become(cluster.At(t, ""))
	sick.Patient{Member: m, T: t, Cluster: c}.Rejoin()
	m.Kill()
	c.Heal()
	m.Become(old)
	m.Start()
	m.AwaitLog("ready to serve")
	server.Until(t, "its promotion", func() bool { return server.Metric(t, m.Endpoint, "etcd_server_is_learner") == 0 })
	server.Eventually(t, "the mark", func() error {
		_, err := m.StoredMark()
		return err
	})
	c.SameTree()
	c.KillAll()

	m.Become(cluster.At(t, ""))
	m.Launch()
	server.Until(t, "a plain read", func() bool { return m.Value("/k") == "kept" })
	other.Start()
	m.MustPut("/k", "written")
}
