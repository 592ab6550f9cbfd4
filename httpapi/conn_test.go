package httpapi

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// listen serves the handler on a socket for as long as the test runs.
func (g *rig) listen(t testing.TB) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, l, NewHTTPServer(g.handler, nil, DefaultLimits()))
}

func serveOn(t testing.TB, l net.Listener, s *http.Server) (addr string) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = s.Serve(l)
	}()
	t.Cleanup(func() {
		s.Close()
		<-ended
	})
	return l.Addr().String()
}

// client is one connection.
type client struct {
	net.Conn
	t testing.TB
	r *bufio.Reader
}

func dial(t testing.TB, addr string) *client {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return newClient(t, patient{c.(*net.TCPConn)})
}

// patient is a connection on which something has to move within a minute, however long all of it takes.
type patient struct{ *net.TCPConn }

func (p patient) Read(b []byte) (int, error) {
	_ = p.SetReadDeadline(time.Now().Add(time.Minute)) // a closed one says so below
	return p.TCPConn.Read(b)
}

func (p patient) Write(b []byte) (int, error) {
	_ = p.SetWriteDeadline(time.Now().Add(time.Minute))
	return p.TCPConn.Write(b)
}

func newClient(t testing.TB, c net.Conn) *client { return &client{c, t, bufio.NewReader(c)} }

func (c *client) send(s string) {
	c.t.Helper()
	if _, err := io.WriteString(c, s); err != nil {
		c.t.Fatal(err)
	}
}

// get sends a request without a body and reads the head of the answer.
func (c *client) get(target string) *http.Response {
	c.t.Helper()
	c.send("GET " + target + " HTTP/1.1\r\nHost: h\r\n\r\n")
	return c.answer(http.MethodGet)
}

func (c *client) answer(method string) *http.Response {
	c.t.Helper()
	resp, err := http.ReadResponse(c.r, &http.Request{Method: method})
	if err != nil {
		c.t.Fatal(err)
	}
	return resp
}

// pipes is a listener without a network, so that time in a test is synctest's.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error { close(p.closed); return nil }

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// withPatience runs a test in a bubble of its own time against a server in it.
func withPatience(t *testing.T, test func(t *testing.T, g *rig, dial func() *client)) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, Options{Now: time.Now})
		test(t, g, g.listenInMemory(t))
	})
}

// listenInMemory is listen for connections without a network, and so without buffers.
func (g *rig) listenInMemory(t *testing.T) (dial func() *client) {
	p := &pipes{make(chan net.Conn), make(chan struct{})}
	serveOn(t, p, NewHTTPServer(g.handler, nil, DefaultLimits()))
	return func() *client {
		mine, theirs := net.Pipe()
		p.conns <- theirs
		t.Cleanup(func() { mine.Close() })
		return newClient(t, mine)
	}
}

// pass lets the bubble's time pass.
func pass(d time.Duration) { <-time.After(d) }
