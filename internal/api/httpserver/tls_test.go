package httpserver

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/internal/network/socket"
	"pando/test/harness/certs"
)

// tlsConn is what the server's frontConn is.
type tlsConn struct {
	testConn
	onClose func()
}

func (c *tlsConn) OnClose(tell func()) { c.onClose = tell }

// corked gathers what is written while it is corked, so that many records arrive together.
type corked struct {
	net.Conn
	held []byte
	on   bool
}

func (c *corked) Write(p []byte) (int, error) {
	if c.held = append(c.held, p...); c.on {
		return len(p), nil
	}
	_, err := c.Conn.Write(c.held)
	c.held = nil
	return len(p), err
}

// tlsClient sends each string as a record of its own.
type tlsClient struct {
	client
	tls    *tls.Conn
	cork   *corked
	served *tlsConn
}

func (g *rig) dialTLS() *tlsClient {
	g.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		g.t.Fatal(err)
	}
	defer l.Close()
	plain, err := dial(l.Addr().String())
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { plain.Close() })
	accepted, err := l.Accept()
	if err != nil {
		g.t.Fatal(err)
	}
	ca, wire := certs.NewAuthority(g.t, "ca"), socket.NewWire(accepted)
	served := tls.Server(wire, &tls.Config{Certificates: []tls.Certificate{ca.Sign(g.t, certs.Leaf{}).TLS}})
	c := &tlsClient{cork: &corked{Conn: plain.TCPConn}}
	c.tls = tls.Client(c.cork, &tls.Config{RootCAs: ca.Pool(), ServerName: "127.0.0.1"})
	shaken := make(chan error)
	go func() { shaken <- served.Handshake() }()
	if err, other := c.tls.Handshake(), <-shaken; err != nil || other != nil {
		g.t.Fatal(err, other)
	}
	c.client = client{TCPConn: plain.TCPConn, r: bufio.NewReader(c.tls), t: g.t}
	c.served = &tlsConn{testConn: testConn{Conn: wire.Secure(served), rig: g}}
	g.open.Add(1)
	g.front.accept(c.served)
	return c
}

func (c *tlsClient) send(records ...string) {
	for i, r := range records {
		c.cork.on = i < len(records)-1
		if _, err := io.WriteString(c.tls, r); err != nil {
			c.t.Fatal(err)
		}
	}
}

// TestTLSRecordsThatCameTogether: the poller cannot see what TLS has taken from the socket.
func TestTLSRecordsThatCameTogether(t *testing.T) {
	g := newRigParkingAfter(t, nil, Options{}, time.Millisecond)
	for _, parkedFirst := range []bool{false, true} {
		c := g.dialTLS()
		if parkedFirst {
			c.send(get("/echo"))
			c.hears("GET /echo ")
			g.eventually("all are parked", func() bool { return g.in(idle)+g.in(busy) == 0 })
		}
		long := "/echo/" + strings.Repeat("x", 3000)
		c.send(get("/wait"), get(long), get(long), "GET /echo", " HTTP/1.1\r\nHost: h\r\n\r\n")
		g.eventually("it waits", func() bool { return g.notifier.notify("/wait", "now") == 1 })
		for _, want := range []string{"now\n", "GET " + long + " ", "GET " + long + " ", "GET /echo "} {
			c.hears(want)
		}
		c.send("PUT /echo HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n", "1\r\nx\r\n0\r\n\r\n")
		c.hears("PUT /echo x") // by net/http
	}
}

// TestTLSSlowReader: a record that does not fit into the socket is completed, and holds nobody up.
func TestTLSSlowReader(t *testing.T) {
	g := newRig(t, nil, Options{})
	slow, other := g.dialTLS(), g.dialTLS()
	slow.send(get("/stream"))
	resp := slow.head()
	const lines = 8000
	line := strings.Repeat("x", 999)
	for range lines {
		g.notifier.notify("/stream", line)
	}
	g.notifier.notify("/stream", "end")
	other.send(get("/wait"))
	g.eventually("it waits", func() bool { return g.notifier.notify("/wait", "now") == 1 })
	other.hears("now\n")
	if all, err := io.ReadAll(resp.Body); err != nil || string(all) != strings.Repeat(line+"\n", lines)+"end\n" {
		t.Errorf("%d bytes, %v", len(all), err)
	}
}

// TestTLSEnds: a parked response ends at TLS's last record, and when somebody closes its connection.
func TestTLSEnds(t *testing.T) {
	g := newRig(t, nil, Options{})
	for _, end := range []func(*tlsClient){
		func(c *tlsClient) { c.tls.CloseWrite() },
		func(c *tlsClient) { c.served.Close(); c.served.onClose() },
	} {
		c := g.dialTLS()
		c.send(get("/wait"))
		c.head()
		g.eventually("it is parked", func() bool { return g.parked() == 1 })
		end(c)
		g.eventually("it has ended", func() bool { return g.notifier.waiting() == 0 && g.parked() == 0 })
	}
}

func TestTLSStateReachesTheHandler(t *testing.T) {
	g := newRig(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, ours := w.(*response); ours && r.TLS != nil {
			io.WriteString(w, tls.VersionName(r.TLS.Version))
		}
	}), Options{})
	c := g.dialTLS()
	c.send(get("/"))
	c.hears("TLS 1.3")
}
