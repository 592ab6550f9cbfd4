package treecmd_test

import (
	"net/http"
	"testing"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/server"
)

func TestMoveOfAKeyThatVanishes(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	rival := clitest.ClientOf(t, s)
	proxy := clitest.Intercepting(t, s, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodDelete {
			_, _ = rival.Delete(t.Context(), "/queue/job", client.DeleteOptions{}) // or it is gone already
		}
		return false
	})
	clitest.Run(t, s, "set --ttl 1h /queue/job 1")
	clitest.Says(t, 4, clitest.At(proxy, "mv /queue/job /mine"), "moved or removed meanwhile")
	clitest.Run(t, s, "set --ttl 1h /queue/job 1")
	clitest.Says(t, 0, clitest.At(proxy, "mv -r /queue /renamed"), "") // keys in a directory expire all the time
}
