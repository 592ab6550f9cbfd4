package hostile

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

const (
	host = " HTTP/1.1\r\nHost: h\r\n"
	form = "Content-Type: application/x-www-form-urlencoded\r\n"
)

// rig is a server that is under attack.
type rig struct {
	*server.Server
	t *testing.T
}

func newRig(t *testing.T, flags ...string) *rig {
	need.Test(t, need.Linux())
	return &rig{server.Start(t, server.Options{Args: flags}), t}
}

// rss is the resident memory of the process in MiB.
func (g *rig) rss() int {
	g.t.Helper()
	return g.memory("VmRSS")
}

// memory is that of the process in MiB, as it is now (VmRSS) or at its most (VmHWM).
func (g *rig) memory(kind string) int { return int(g.Memory(kind) >> 20) }

// sockets is how many the process has open.
func (g *rig) sockets() int {
	g.t.Helper()
	dir := fmt.Sprintf("/proc/%d/fd", g.PID())
	files, err := os.ReadDir(dir)
	must.Succeed(g.t, err)
	n := 0
	for _, f := range files {
		// A file that is gone by now is no socket.
		if to, err := os.Readlink(dir + "/" + f.Name()); err == nil && strings.HasPrefix(to, "socket:") {
			n++
		}
	}
	return n
}

// client is one connection.
type client struct {
	*net.TCPConn
	r *bufio.Reader
	t *testing.T
}

func (g *rig) dial() *client {
	g.t.Helper()
	c := server.Dial(g.t, g.Endpoint)
	return &client{c, bufio.NewReader(c), g.t}
}

// send writes a request, or as much of it as the server takes.
func (c *client) send(s string) { _, _ = io.WriteString(c, s) }

// status reads the head of an answer.
func (c *client) status() int {
	c.t.Helper()
	resp, err := http.ReadResponse(c.r, nil)
	must.Succeed(c.t, err)
	return resp.StatusCode
}

// ask sends a request on a connection of its own and returns the status of its answer.
func (g *rig) ask(request string) int {
	g.t.Helper()
	c := g.dial()
	defer c.Close()
	c.send(request)
	return c.status()
}

// answer reads a whole answer, and returns its status and body.
func (c *client) answer() (int, string) {
	c.t.Helper()
	resp, err := http.ReadResponse(c.r, nil)
	must.Succeed(c.t, err)
	body, err := io.ReadAll(resp.Body)
	must.Succeed(c.t, err)
	return resp.StatusCode, string(body)
}

// put writes a value of a size on a connection that is there.
func (c *client) put(key string, size int) {
	c.t.Helper()
	body := "value=" + strings.Repeat("v", size)
	c.send("PUT /v2/keys/" + key + host + form + fmt.Sprintf("Content-Length: %d\r\n\r\n", len(body)) + body)
	resp, err := http.ReadResponse(c.r, nil)
	must.Succeed(c.t, err)
	if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode >= 300 {
		c.t.Fatalf("PUT %s: %s, %v", key, resp.Status, err)
	}
}
