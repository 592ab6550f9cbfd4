//go:build !portable

package keycmd_test

import (
	"strings"
	"sync"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestAJobThatNeverRanForLackOfAQuorum(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for name, fail := range map[string]func(*cluster.Member){"killed": (*cluster.Member).Kill, "frozen": (*cluster.Member).Pause} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Options{Size: 3})
			for _, m := range c.Members()[1:] {
				fail(m)
			}
			var commands sync.WaitGroup
			for _, line := range []string{"lock --ttl 3 report", "lock --ttl 3 -n 2 report", "lock --timeout 1 report", "elect --timeout 2 /leader me",
				"--total-timeout 2s lock report", "--total-timeout 3s elect /leader me"} {
				commands.Go(func() {
					args := clitest.At(c.Members()[0].Endpoint, line+" -- true")
					if strings.HasPrefix(line, "--total-timeout") { // which At gives too
						args = strings.Fields("--endpoints " + c.Members()[0].Endpoint + " " + line + " -- true")
					}
					out, status := server.TryPando(t, args...)
					if status != 125 {
						t.Errorf("%s has the status %d:\n%s", line, status, out)
					}
				})
			}
			commands.Wait()
		})
	}
}
