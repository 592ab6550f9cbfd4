//go:build long

package scenario

import (
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A late founder is as blank as an emptied member, but the only other running member needs its vote. That
// member runs another program, which may answer a roll call with nothing but its member list.
func TestLateFounderVotesForAnotherProgram(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]func(testing.TB) string{
		"etcd 2.3": need.Etcd238, "the last release": server.LastRelease,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.New(t, cluster.Options{Size: 3, Binary: cluster.At(t, program(t))})
			survivor, lost, late := c.Members()[0], c.Members()[1], c.Members()[2]
			survivor.Launch()
			lost.Start()
			survivor.MustPut("/k", "kept")
			lost.Kill()
			survivor.Kill() // or it might still lead
			survivor.Launch()
			late.Become(cluster.At(t, ""))
			late.Start()
			late.MustPut("/written", "1")
			if got := late.Value("/k"); got != "kept" {
				t.Errorf("the late founder has %q", got)
			}
		})
	}
}
