//go:build long

package keycmd_test

import (
	"testing"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/server"
)

func TestWatchSaysThatItHasSkippedEvents(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	clitest.Run(t, s, "set /a 1")
	c := clitest.ClientOf(t, s)
	for range 1100 { // the history has 1000 events
		if _, err := c.Set(t.Context(), "/a", "2", client.SetOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	for _, command := range [][]string{
		{"watch", "--forever", "--after-index", "4", "/a"},
		{"exec-watch", "--after-index", "4", "/a", "--", "true"},
	} {
		watch := clitest.Launch(t, append([]string{"--endpoints", s.Endpoint}, command...)...)
		watch.AwaitLog(t, "warning: events after index 4 were skipped")
		watch.AwaitLog(t, "--event-history")
	}
}
