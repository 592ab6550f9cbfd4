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
	g.stallStreams(root2)
	g.want(200, root2, "PUT /v2/shares/sh")
	g.ok(g.v3(root3).Put(g.ctx, "/sh/k", "secret"))
	g.want(200, root2, "DELETE /v2/shares/sh?keep=v3")
	g.want(201, root2, "PUT /v2/keys/last value=1")

	for _, w := range watches {
		secret, complete := readUntilLast(w.stream)
		if secret != w.secret || complete != w.complete {
			t.Errorf("%s as %q: shows the shared key: %t; reaches the last write: %t", w.path, w.login, secret, complete)
		}
	}
}

// If only v3 has passwords, its root is the only client that may read a share through v2.
func TestSlowWatchOfRootReadsToTheEndOfAShare(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{})
	g.want(200, stranger, "PUT /v2/shares/sh")
	g.protect("v3")
	response, err := g.open(root3, "GET /v2/keys/?wait=true&recursive=true&stream=true")
	g.ok(nil, err)
	defer response.Body.Close()
	g.stallStreams(root3)
	g.want(201, root3, "PUT /v2/keys/sh/k value=secret")
	g.want(200, root3, "DELETE /v2/shares/sh?keep=v3")
	g.want(201, root3, "PUT /v2/keys/last value=1")
	if secret, complete := readUntilLast(response.Body); !secret || !complete {
		t.Errorf("shows the shared key: %t; reaches the last write: %t", secret, complete)
	}
}

// stallStreams writes more than the buffers of a socket hold.
func (g *rig) stallStreams(login string) {
	for i := range 48 {
		g.want(201, login, fmt.Sprintf("PUT /v2/raw/bulk/%d?noValueOnSuccess=true %s", i, strings.Repeat("x", 256<<10)))
	}
}

// readUntilLast reports whether a stream has events of /sh/k and of /last.
func readUntilLast(stream io.Reader) (secret, complete bool) {
	events := bufio.NewScanner(stream)
	events.Buffer(nil, 1<<20)
	for !complete && events.Scan() {
		secret = secret || strings.Contains(events.Text(), "/sh/k")
		complete = strings.Contains(events.Text(), "/last")
	}
	return secret, complete
}
