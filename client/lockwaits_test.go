package client_test

import (
	"net/http"
	"testing"

	"pando/test/harness/clitest"
)

// A member without a quorum accepts a request, and does not respond.
func TestTimeoutWithoutARivalIsNoBusyLock(t *testing.T) {
	t.Parallel()
	s, _ := startLockServer(t)
	hung := clitest.Intercepting(t, s, func(_ http.ResponseWriter, r *http.Request) bool {
		readsQueue := r.URL.Query().Get("quorum") == "true"
		if readsQueue {
			<-r.Context().Done()
		}
		return readsQueue
	})
	clitest.Says(t, 125, clitest.At(hung, "--no-sync lock --ttl 600 --timeout 0.3s free -- true"), "whether the lock is free")
}
