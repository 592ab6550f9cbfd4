package access

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A stream that has fallen behind reaches the events of a share only after the share has ended.
func TestSlowWatchDoesNotReadAnEndedShare(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{}, "--self")
	g.want(201, stranger, "PUT /v2/keys/_self/127.0.0.1/all value=/")
	g.want(200, stranger, "PUT /v2/shares/opens-v3")
	g.want(200, stranger, "DELETE /v2/shares/opens-v3")
	g.protect("both")
	watches := []struct {
		login, path      string
		secret, complete bool
		stream           io.Reader
	}{
		{login: stranger, path: "keys/?"},
		{login: stranger, path: "self/all?"},
		{login: stranger, path: "keys/?only=/bulk/&only=/last&", complete: true},
		{login: ann2, path: "keys/?", secret: true, complete: true}, // she could read the share
	}
	for i, w := range watches {
		response, err := g.open(w.login, "GET /v2/"+w.path+"wait=true&recursive=true&stream=true")
		g.ok(nil, err)
		defer response.Body.Close()
		watches[i].stream = response.Body
	}
	for i := range 48 { // more than the sockets' buffers hold
		g.want(201, root2, fmt.Sprintf("PUT /v2/raw/bulk/%d?noValueOnSuccess=true %s", i, strings.Repeat("x", 256<<10)))
	}
	g.want(200, root2, "PUT /v2/shares/sh")
	g.ok(g.v3(root3).Put(g.ctx, "/sh/k", "secret"))
	g.want(200, root2, "DELETE /v2/shares/sh?keep=v3")
	g.want(201, root2, "PUT /v2/keys/last value=1")

	for _, w := range watches {
		var secret, complete bool
		events := bufio.NewScanner(w.stream)
		events.Buffer(nil, 1<<20)
		for !complete && events.Scan() {
			secret = secret || strings.Contains(events.Text(), "/sh/k")
			complete = strings.Contains(events.Text(), "/last")
		}
		if secret != w.secret || complete != w.complete {
			t.Errorf("%s as %q: shows the shared key: %t; reaches the last write: %t", w.path, w.login, secret, complete)
		}
	}
}
