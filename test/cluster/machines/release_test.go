//go:build long

package machines

import (
	"testing"

	"pando/test/harness/server"
)

// TestMoveAmongRelease11 moves the only upgraded member. The others answer no greeting.
func TestMoveAmongRelease11(t *testing.T) {
	release := server.Release(t, "1.1.0")
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	stop(a, b, c)
	for _, m := range []*machine{a, b} {
		m.Server = m.Launch(release, m.args...)
	}
	a.write("/second")
	restart(c)
	c.write("/third")
	c.SetAddress(network.NewAddress())
	awaitFollowed(a, b, c)
	c.write("/moved")
}
