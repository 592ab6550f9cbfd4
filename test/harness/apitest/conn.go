package apitest

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"pando/httpapi"
)

// Listen serves the handler on a socket for as long as the test runs.
func (g *Rig) Listen(t testing.TB) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, l, httpapi.NewHTTPServer(g.Handler, nil, httpapi.DefaultLimits()))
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

// Conn is one connection.
type Conn struct {
	net.Conn
	t      testing.TB
	Reader *bufio.Reader
}

// Dial opens a connection, which is closed when the test ends.
func Dial(t testing.TB, addr string) *Conn {
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return newConn(t, Patient{c.(*net.TCPConn)})
}

// Patient is a connection on which something has to move within a minute, however long all of it takes.
type Patient struct{ *net.TCPConn }

// Read implements io.Reader.
func (p Patient) Read(b []byte) (int, error) {
	_ = p.SetReadDeadline(time.Now().Add(time.Minute)) // a closed one says so below
	return p.TCPConn.Read(b)
}

// Write implements io.Writer.
func (p Patient) Write(b []byte) (int, error) {
	_ = p.SetWriteDeadline(time.Now().Add(time.Minute))
	return p.TCPConn.Write(b)
}

func newConn(t testing.TB, c net.Conn) *Conn { return &Conn{c, t, bufio.NewReader(c)} }

// Send writes bytes to the server.
func (c *Conn) Send(s string) {
	c.t.Helper()
	if _, err := io.WriteString(c, s); err != nil {
		c.t.Fatal(err)
	}
}

// Get sends a request without a body and reads the head of the answer.
func (c *Conn) Get(target string) *http.Response {
	c.t.Helper()
	c.Send("GET " + target + " HTTP/1.1\r\nHost: h\r\n\r\n")
	return c.Answer(http.MethodGet)
}

// Answer reads the head of the response to a request with that method.
func (c *Conn) Answer(method string) *http.Response {
	c.t.Helper()
	resp, err := http.ReadResponse(c.Reader, &http.Request{Method: method})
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

// WithPatience runs a test in a bubble of its own time against a server in it.
func WithPatience(t *testing.T, test func(t *testing.T, g *Rig, dial func() *Conn)) {
	synctest.Test(t, func(t *testing.T) {
		g := NewRig(t, httpapi.Options{Now: time.Now})
		test(t, g, g.ListenInMemory(t))
	})
}

// ListenInMemory is Listen for connections without a network, and so without buffers.
func (g *Rig) ListenInMemory(t *testing.T) (dial func() *Conn) {
	p := &pipes{make(chan net.Conn), make(chan struct{})}
	serveOn(t, p, httpapi.NewHTTPServer(g.Handler, nil, httpapi.DefaultLimits()))
	return func() *Conn {
		mine, theirs := net.Pipe()
		p.conns <- theirs
		t.Cleanup(func() { mine.Close() })
		return newConn(t, mine)
	}
}

// Pass lets the bubble's time pass.
func Pass(d time.Duration) { <-time.After(d) }
