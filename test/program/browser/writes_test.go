//go:build long

package browser

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
)

func TestWrites(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for _, api := range []string{"v2", "v3"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			s, _ := start(t)
			share(t, s, "/both")
			walk(t, "writes.js", s.Endpoint, api)
		})
	}
}

func TestSaveWithoutQuorum(t *testing.T) {
	need.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	leader := c.AwaitLeader()
	leader.MustPut("/a", "old")
	put3(t, leader.Endpoint, 0, "/a", "old")
	others := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		for _, m := range c.Without(leader) {
			if r.URL.Path == "/pause" {
				m.Pause()
			} else {
				m.Resume()
			}
		}
	}))
	defer others.Close()
	walk(t, "noquorum.js", leader.Endpoint, others.URL)
	leader.AwaitLog("perhaps for a quorum")
}
