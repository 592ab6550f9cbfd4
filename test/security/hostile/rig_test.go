package hostile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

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
	if err != nil {
		g.t.Fatal(err)
	}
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
	net.Conn
	r *bufio.Reader
	t *testing.T
}

func (g *rig) dial() *client {
	g.t.Helper()
	c, err := dialTo(g.Endpoint)
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { c.Close() })
	return &client{c, bufio.NewReader(c), g.t}
}

// dialTo connects to one of the two ports for a minute.
func dialTo(url string) (net.Conn, error) {
	c, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	if err == nil {
		err = c.SetDeadline(time.Now().Add(time.Minute))
	}
	return c, err
}

// send writes a request, or as much of it as the server takes.
func (c *client) send(s string) { _, _ = io.WriteString(c, s) }

// status reads the head of an answer.
func (c *client) status() int {
	c.t.Helper()
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil {
		c.t.Fatal(err)
	}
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

// put writes a value of a size on a connection that is there.
func (c *client) put(key string, size int) error {
	body := "value=" + strings.Repeat("v", size)
	c.send("PUT /v2/keys/" + key + host + form + fmt.Sprintf("Content-Length: %d\r\n\r\n", len(body)) + body)
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return err
	}
	if resp.StatusCode >= 300 {
		return errors.New(resp.Status)
	}
	return nil
}

// stored is what a member that may not listen yet has at a key.
func (g *rig) stored(key string) string {
	_, body, err := server.Fetch(http.DefaultClient, http.MethodGet, g.Endpoint+"/v2/keys/"+key, "")
	if err != nil {
		return err.Error()
	}
	return body
}
