package client_test

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// Behind a balancer, a poll can reach a member whose index is lower than the previous member's.
func TestFollowListsNothingBecauseOfALaggingMember(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	before := server.Put(t, s.Endpoint, "/a/k", "1").Index
	server.Put(t, s.Endpoint, "/a/k", "2")
	server.Put(t, s.Endpoint, "/a/k", "3")
	var polls, listings atomic.Int32
	balancer := clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		if !r.URL.Query().Has("wait") {
			if r.URL.Path == "/v2/keys/a" {
				listings.Add(1)
			}
			return false
		}
		if polls.Add(1) != 2 {
			return false
		}
		w.Header().Set("X-Etcd-Index", "1")
		return true
	})
	c, err := client.New(client.Config{Endpoints: []string{balancer}, Timeout: server.Patience})
	must.Succeed(t, err)
	done := errors.New("the last event has come")
	err = c.Follow(server.Context(t), "/a", client.FollowOptions{Recursive: true, After: before}, func(r *client.Response) error {
		if r.Node.Value == "3" {
			return done
		}
		return nil
	})
	if err != done || listings.Load() != 1 {
		t.Errorf("Follow has ended with %q after %d listings, want the last event after one", err, listings.Load())
	}
}
