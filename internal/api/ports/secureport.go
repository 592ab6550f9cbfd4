package ports

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"time"

	"pando/httpapi"
	"pando/internal/api/httpserver"
	"pando/internal/network/socket"
)

// securePort shakes hands with the clients of a TLS listener, and gives each connection to the
// server that costs least for it:
//
//	HTTP/1.1                     package httpserver, which passes what is unusual on to net/http
//	HTTP/2 from a gRPC library   gRPC's own transport
//	other HTTP/2, and failures   net/http
//
// As a listener it returns only the connections beyond the limit, for net/http to say so. net/http
// also closes it, and waits when there are no descriptors.
type securePort struct {
	listener
	port   *clientPort
	config *tls.Config
	// Connections on their way to package httpserver, and to net/http as they are.
	toOwnServer, toHTTP *httpserver.Inbox
}

// serveSecure begins to serve a TLS listener. server is the net/http that belongs to it.
func (p *clientPort) serveSecure(l listener, server *http.Server) {
	config := p.clients.certs.Server(clientProtocols...)
	choose := config.GetConfigForClient
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		hello.Conn.(*limitedConn).offersHTTP1 = slices.Contains(hello.SupportedProtos, "http/1.1")
		return choose(hello)
	}
	s := &securePort{listener: l, port: p, config: config, toOwnServer: httpserver.NewInbox(), toHTTP: httpserver.NewInbox()}
	p.accept(p.ownServer.Serve, s.toOwnServer)
	p.accept(server.Serve, s)
	p.accept(server.Serve, s.toHTTP)
}

// Accept implements net.Listener.
func (p *securePort) Accept() (net.Conn, error) {
	for {
		c, err := p.Listener.Accept()
		if err != nil {
			return nil, err
		}
		below := c.(*limitedConn)
		conn := tls.Server(below, p.config)
		p.port.clients.certs.ConnState(conn, http.StateNew)
		if below.Refused() {
			return conn, nil
		}
		p.port.wg.Go(func() { p.route(conn, below) })
	}
}

// route ends when the connection has been handed over, at the latest when the server stops.
func (p *securePort) route(conn *tls.Conn, below *limitedConn) {
	socketOnly := below.Conn
	defer context.AfterFunc(p.port.life, func() { _ = socketOnly.Close() })()
	_ = conn.SetDeadline(time.Now().Add(p.port.limits.HeaderTimeout))
	err := conn.HandshakeContext(p.port.life)
	_ = conn.SetDeadline(time.Time{})
	state := conn.ConnectionState()
	p.port.noteCertificate(below, state.VerifiedChains, err)
	isHTTP2 := state.NegotiatedProtocol == "h2"
	switch {
	case err != nil: // net/http meets the same error, answers a client without TLS, and has it logged
		p.toHTTP.HandOver(conn)
	case isHTTP2 && !below.offersHTTP1 && p.port.toRPC != nil:
		p.routeHTTP2(&secureConn{Conn: conn, below: below})
	case isHTTP2 || p.onlyRPC || below.wire == nil:
		p.toHTTP.HandOver(conn)
	default:
		below.head.Close() // httpserver bounds heads itself
		p.toOwnServer.HandOver(&secureHTTP1Conn{Secured: below.wire.Secure(conn), below: below, head: below.heads.New()})
	}
}

func (p *securePort) routeHTTP2(c *secureConn) {
	if !p.port.admitRPC(c) { // the sniffing below would complete the handshake
		return
	}
	isRPC := p.onlyRPC
	if !isRPC {
		_ = c.SetDeadline(time.Now().Add(p.port.limits.HeaderTimeout))
		isRPC, c.unread = sniffGRPC(c.Conn, uint32(p.port.limits.Streams))
		_ = c.SetDeadline(time.Time{})
	}
	c.below.head.Close() // the heads of HTTP/2 are counted one by one
	switch {
	case !isRPC:
		p.port.sniffed.HandOver(c)
	case p.onlyRPC || p.port.cfg.LimitsPings:
		p.port.toRPC.HandOver(secureRPCConn{c})
	default: // etcd serves such a port through net/http, which does not count pings
		p.port.anyPings.HandOver(secureRPCConn{c})
	}
}

// readAgain is bytes that have been read from a connection by somebody else.
type readAgain []byte

// read returns them first, and then reads from c.
func (r *readAgain) read(c net.Conn, p []byte) (int, error) {
	if len(*r) == 0 {
		return c.Read(p)
	}
	n := copy(p, *r)
	if *r = (*r)[n:]; len(*r) == 0 {
		*r = nil // or its memory stays as long as the connection
	}
	return n, nil
}

// secureConn is HTTP/2 whose beginning has been read. net/http takes that only from a connection
// that it believes to be without TLS, so the type hides the methods of tls.Conn.
type secureConn struct {
	net.Conn // a *tls.Conn
	below    *limitedConn
	unread   readAgain
}

// Read implements net.Conn.
func (c *secureConn) Read(p []byte) (int, error) { return c.unread.read(c.Conn, p) }

// Close implements net.Conn. It skips TLS's last record, for which a client may leave no room.
func (c *secureConn) Close() error { return c.below.Close() }

// Refused implements httpapi.Conn.
func (c *secureConn) Refused() bool { return false }

// Head implements httpapi.Conn.
func (c *secureConn) Head() *httpapi.Head { return c.below.head }

// secureRPCConn shows the gRPC server the client's certificate.
type secureRPCConn struct{ *secureConn }

// ConnectionState implements grpcserver.Secure.
func (c secureRPCConn) ConnectionState() tls.ConnectionState {
	return c.Conn.(*tls.Conn).ConnectionState()
}

// Write implements net.Conn.
func (c secureRPCConn) Write(p []byte) (int, error) { return c.below.records.write(c.Conn, p) }

type tlsStateKey struct{}

// serveSniffed has net/http serve the secureConns that are not gRPC's.
func (p *clientPort) serveSniffed(h http.Handler) {
	port := p.newServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		secure := *r
		secure.TLS = r.Context().Value(tlsStateKey{}).(*tls.ConnectionState)
		h.ServeHTTP(w, &secure)
	}))
	port.Protocols = new(http.Protocols)
	port.Protocols.SetUnencryptedHTTP2(true)
	charge := port.ConnContext
	port.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		state := secureRPCConn{c.(*secureConn)}.ConnectionState()
		return context.WithValue(charge(ctx, c), tlsStateKey{}, &state)
	}
	p.accept(port.Serve, p.sniffed)
}

// secureHTTP1Conn is HTTP/1.1 over TLS, as package httpserver takes it. Its own methods are for net/http.
type secureHTTP1Conn struct {
	*socket.Secured
	below  *limitedConn
	head   *httpapi.Head
	unread readAgain
}

// NetConn implements httpserver.Conn.
func (c *secureHTTP1Conn) NetConn() net.Conn { return c.Secured }

// OnClose implements httpserver.Revocable.
func (c *secureHTTP1Conn) OnClose(tell func()) { c.below.onClose.Store(&tell) }

// Unread implements httpserver.Conn.
func (c *secureHTTP1Conn) Unread(b []byte) {
	c.unread = b
	c.below.onClose.Store(nil)
}

// Refused implements httpapi.Conn and httpserver.Conn.
func (c *secureHTTP1Conn) Refused() bool { return false }

// Head implements httpapi.Conn.
func (c *secureHTTP1Conn) Head() *httpapi.Head { return c.head }

// Read meters what a request's head takes.
func (c *secureHTTP1Conn) Read(p []byte) (int, error) {
	n, err := c.unread.read(c.Secured, p)
	if refused := c.head.Count(p[:n]); refused != nil {
		return 0, refused
	}
	return n, err
}

// Close implements net.Conn.
func (c *secureHTTP1Conn) Close() error {
	c.head.Close()
	return c.Secured.Close()
}

// socketOf returns the connection that a listener of the client port has accepted.
func socketOf(c net.Conn) *limitedConn {
	switch layer := c.(type) {
	case *tls.Conn:
		c = layer.NetConn()
	case *secureConn:
		return layer.below
	case *secureHTTP1Conn:
		return layer.below
	}
	return c.(*limitedConn)
}
