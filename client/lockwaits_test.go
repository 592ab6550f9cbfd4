package client_test

import (
	"errors"
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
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

func TestLeaderRenewsItsKeySilently(t *testing.T) {
	t.Parallel()
	s, c := startLockServer(t)
	timing.Outrun(t, time.Second, func(timer *timing.Timer) error {
		key, ttl := fmt.Sprint("/leader-", timer.Length), 3*timer.Length
		leader := clitest.Launch(t, clitest.At(s.Endpoint, fmt.Sprint("elect --ttl ", ttl, " ", key, " me"))...)
		defer leader.Kill()
		var node *client.Node
		server.Eventually(t, "a renewal", func() error {
			r, err := c.Get(t.Context(), key, client.GetOptions{})
			if !leader.Running() {
				return nil
			}
			if err != nil || r.Node.ModifiedIndex == r.Node.CreatedIndex {
				return fmt.Errorf("the key is not renewed yet: %v", err)
			}
			node = r.Node
			return nil
		})
		if node == nil {
			return errors.New(leader.Log())
		}
		leader.Signal(syscall.SIGTERM)
		event, err := c.Watch(key, client.WatchOptions{After: node.CreatedIndex}).Next(server.Context(t))
		must.Succeed(t, err)
		if node.Value != "me" || event.Action == "compareAndSwap" {
			t.Errorf("want the value me and no event before the removal, got %q and %s", node.Value, event.Action)
		}
		return nil
	})
}
