package ctl_test

import (
	"net/http"
	"testing"

	"pando/client"
	"pando/test/harness/server"
)

func TestMoveOfAKeyThatVanishes(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	rival := clientOf(t, s)
	proxy := intercepting(t, s, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodDelete {
			_, _ = rival.Delete(t.Context(), "/queue/job", client.DeleteOptions{}) // or it is gone already
		}
		return false
	})
	run(t, s, "set --ttl 1h /queue/job 1")
	says(t, 4, at(proxy, "mv /queue/job /mine"), "moved or removed meanwhile")
	run(t, s, "set --ttl 1h /queue/job 1")
	says(t, 0, at(proxy, "mv -r /queue /renamed"), "") // keys in a directory expire all the time
}
