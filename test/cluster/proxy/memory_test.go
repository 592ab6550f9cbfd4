package proxy

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/textproto"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// A proxy collects each event of a JSON watch into one HTTP chunk, but only if it has the memory.
func TestClientMemoryBoundsCollectedEvents(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	value := strings.Repeat("dnZ2", 300_000)
	for flag, whole := range map[string]bool{"--max-client-memory=64": true, "--max-client-memory=1": false} {
		p, _ := start(t, "", initial(c.Members()...), flag)
		nextChunk := watchInChunks(t, p)
		nextChunk() // the watch exists
		put := fmt.Sprintf(`{"key":"aw==","value":%q}`, value)
		_, _, err := server.Fetch(http.DefaultClient, "POST", p.Endpoint+"/v3/kv/put", put)
		must.Succeed(t, err)
		if size := nextChunk(); (size > len(value)) != whole {
			t.Errorf("with %s, an event of over %d bytes begins with a chunk of %d", flag, len(value), size)
		}
	}
}

// watchInChunks watches the v3 key k. It returns a function that reads a chunk and returns its size.
func watchInChunks(t *testing.T, p *server.Server) (nextChunk func() int) {
	conn, err := net.Dial("tcp", strings.TrimPrefix(p.Endpoint, "http://"))
	must.Succeed(t, err)
	t.Cleanup(func() { conn.Close() })
	must.Succeed(t, conn.SetDeadline(time.Now().Add(server.Patience)))
	watch, err := http.NewRequest("POST", p.Endpoint+"/v3/watch", strings.NewReader(`{"create_request":{"key":"aw=="}}`))
	must.Succeed(t, err)
	must.Succeed(t, watch.Write(conn))
	lines := textproto.NewReader(bufio.NewReader(conn))
	must.Return(t)(lines.ReadLine())
	must.Return(t)(lines.ReadMIMEHeader())
	return func() int {
		line, err := lines.ReadLine()
		must.Succeed(t, err)
		size, err := strconv.ParseInt(line, 16, 32)
		must.Succeed(t, err)
		must.Return(t)(lines.R.Discard(int(size) + len("\r\n")))
		return int(size)
	}
}
