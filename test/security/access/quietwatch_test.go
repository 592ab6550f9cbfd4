package access

import (
	"io"
	"net/http"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A watch on a quiet key has no event at which its rights would be checked.
func TestQuietWatchesEndWithTheirRights(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{}, "--enable-v3")
	g.protect("both")
	g.want(200, root2, "DELETE /v2/auth/roles/guest")
	watch := func(login string) *http.Response {
		response, err := g.open(login, "GET /v2/keys/quiet?wait=true")
		g.ok(nil, err)
		t.Cleanup(func() { response.Body.Close() })
		return response
	}
	wait := func(login string) <-chan int {
		status := make(chan int, 1)
		go func() {
			defer close(status)
			if response, err := g.open(login, "GET /v2/raw/quiet?wait=true"); err == nil {
				response.Body.Close()
				status <- response.StatusCode
			}
		}()
		return status
	}
	lost, kept := watch(ann2), watch(root2)
	lostWait, keptWait := wait(ann2), wait(root2)
	root := g.v3(root3)
	lostV3, keptV3 := g.v3(ann3).Watch(g.ctx, "/quiet"), root.Watch(g.ctx, "/quiet")
	server.Until(t, "the four watches of v2 wait", func() bool {
		return server.Metric(t, g.Endpoint, "pando_watchers") == 4
	})

	g.want(200, root2, "DELETE /v2/auth/users/ann")
	g.ok(root.UserRevokeRole(g.ctx, "ann", "app"))
	if body, err := io.ReadAll(lost.Body); err == nil || g.ctx.Err() != nil {
		t.Errorf("the watch was not cut off: %q, %v", body, err)
	}
	if status := <-lostWait; status != http.StatusUnauthorized {
		t.Errorf("the wait has ended with %d", status)
	}
	if response := <-lostV3; len(response.Events) > 0 || g.ctx.Err() != nil {
		t.Errorf("the v3 watch was not cancelled: %v", response)
	}

	g.want(201, root2, "PUT /v2/keys/quiet value=1")
	g.ok(root.Put(g.ctx, "/quiet", "1"))
	g.ok(io.ReadAll(kept.Body))
	if status, response := <-keptWait, <-keptV3; status != http.StatusOK || len(response.Events) != 1 {
		t.Errorf("root's wait has got %d, and its v3 watch %v", status, response)
	}
}
