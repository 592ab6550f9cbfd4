//go:build long

package browser

import (
	"os"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
)

func TestEveryday(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for _, api := range []string{"v2", "v3"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			s, _ := start(t, "--event-history", "1000")
			walk(t, "everyday.js", s.Endpoint, api)
			expectNoWarning(t, s, "required revision has been compacted")
		})
	}
}

// TestPictures: the scenes of the manual can be reached, and fit on a phone. make pictures keeps them.
func TestPictures(t *testing.T) {
	need.Full(t)
	t.Parallel()
	size, sessions := 1, "100"
	if os.Getenv("PANDO_TEST_PICTURES") != "" {
		size, sessions = 3, "5000"
	}
	c := cluster.Start(t, cluster.Options{Size: size, Steady: size > 1})
	walk(t, "pictures.js", c.AwaitLeader().Endpoint, sessions)
}
