//go:build long

package browser

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"pando/test/harness/server"
)

func TestAnotherSiteChangesNothing(t *testing.T) {
	t.Parallel()
	s, c := start(t)
	put(t, c, "/jobs/a", "value", "1")
	share(t, s, "/jobs")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<p>Another site") // the browser reports a failure
	}))
	defer site.Close()
	walk(t, "othersite.js", s.Endpoint, site.URL)
	if a := server.Do(t, s.Endpoint, "GET", "/v2/keys/jobs"); len(a.Node.Nodes) != 1 || a.Node.Nodes[0].Value != "1" {
		t.Error(a)
	}
}

func TestForeignNameIsRefused(t *testing.T) {
	t.Parallel()
	s, c := start(t)
	put(t, c, "/a", "value", "1")
	walk(t, "foreignname.js", s.Endpoint)
	if a := server.Do(t, s.Endpoint, "GET", "/v2/keys/a"); a.Node.Value != "1" {
		t.Error(a)
	}
}
