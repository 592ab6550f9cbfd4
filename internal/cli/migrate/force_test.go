package migrate

import (
	"strings"
	"testing"

	"pando/config"
	"pando/test/harness/must"
)

func TestForceNewClusterIsAnObstacleUnlessTheMemberIsAlone(t *testing.T) {
	cfg, err := config.Parse([]string{"--force-new-cluster"})
	must.Succeed(t, err)
	for members, want := range map[int]bool{0: true, 1: false, 3: true} { // 0: the members are not known
		r := Judge(Facts{ClusterVersion: "3.5.0", Config: cfg, Members: make([]Member, members)})
		if named := strings.Contains(strings.Join(r.Reasons, " "), "--force-new-cluster"); named != want {
			t.Errorf("with %d members, want the obstacle: %t, got %q", members, want, r.Reasons)
		}
	}
}
