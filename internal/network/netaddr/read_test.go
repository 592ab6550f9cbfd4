package netaddr

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/netns"
)

func TestMain(m *testing.M) { os.Exit(netns.Run(m)) }

func TestAddressFollowsTheRouteThatTheKernelUses(t *testing.T) {
	need.Test(t, need.Program("ip"))
	for _, step := range []struct{ commands, want string }{
		{"link add main up type veth peer name spare; link set spare up; " +
			"addr add 192.0.2.2/24 dev main; addr add 198.51.100.2/24 dev spare; addr add 2001:db8::2/64 dev spare nodad; " +
			"route add ::/0 dev spare metric 1", "2001:db8::2"},
		{"route add default via 192.0.2.1 metric 100", "192.0.2.2"},
		{"route add default via 198.51.100.1 metric 600", "192.0.2.2"},
		{"route add unreachable default metric 900", "192.0.2.2"},
		{"route add default via 198.51.100.1 table 7", "192.0.2.2"},
		{"route del default metric 100", "198.51.100.2"},
		{"addr add 192.0.2.3/24 dev main; route add default via 192.0.2.1 src 192.0.2.3", "192.0.2.3"},
	} {
		for command := range strings.SplitSeq(step.commands, "; ") {
			if out, err := exec.Command("ip", strings.Fields(command)...).CombinedOutput(); err != nil {
				t.Fatalf("ip %s: %s", command, out)
			}
		}
		machine, err := Read()
		if got, _ := machine.Routed(); err != nil || got.Host() != step.want {
			t.Errorf("after %q the address is %s, want %s: %v", step.commands, got.Host(), step.want, err)
		}
	}
}
