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
	streams := map[string]io.Reader{}
	for _, path := range []string{"keys/?", "self/all?", "keys/?only=/bulk/&only=/last&"} {
		response, err := g.open(stranger, "GET /v2/"+path+"wait=true&recursive=true&stream=true")
		g.ok(nil, err)
		defer response.Body.Close()
		streams[path] = response.Body
	}
	for i := range 48 { // more than the sockets' buffers hold
		g.want(201, root2, fmt.Sprintf("PUT /v2/raw/bulk/%d?noValueOnSuccess=true %s", i, strings.Repeat("x", 256<<10)))
	}
	g.want(200, root2, "PUT /v2/shares/sh")
	g.ok(g.v3(root3).Put(g.ctx, "/sh/k", "secret"))
	g.want(200, root2, "DELETE /v2/shares/sh?keep=v3")
	g.want(201, root2, "PUT /v2/keys/last value=1")

	for path, stream := range streams {
		events, complete := bufio.NewScanner(stream), false
		events.Buffer(nil, 1<<20)
		for !complete && events.Scan() {
			if strings.Contains(events.Text(), "/sh/k") {
				t.Errorf("%s delivers %s", path, events.Text())
			}
			complete = strings.Contains(events.Text(), "/last")
		}
		if avoidsShare := strings.Contains(path, "only"); complete != avoidsShare {
			t.Errorf("%s reaches the last write: %t", path, complete)
		}
	}
}
