package server

import (
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"

	"pando/httpapi"
)

// http2Preface is how a connection begins on which HTTP/2 is spoken without TLS.
const http2Preface = "PRI * HTTP/2.0\r\n"

// sorter hands connections on that begin with HTTP/2 to the gRPC server, or all of them, and returns the others.
type sorter struct {
	net.Listener
	rpc *inbox
	all bool
}

// Accept implements net.Listener.
func (s sorter) Accept() (net.Conn, error) {
	for {
		c, err := s.Listener.Accept()
		if err != nil {
			return nil, err
		}
		ours, ok := c.(*limitedConn)
		if !ok || !s.all && !beginsHTTP2(ours.unread) {
			return c, nil
		}
		s.rpc.handOver(&rpcConn{limitedConn: ours})
	}
}

// beginsHTTP2 reports whether a connection of which only b has come so far speaks HTTP/2. No method of HTTP/1 begins with PRI,
// and package front hands nothing shorter on.
func beginsHTTP2(b []byte) bool {
	n := min(len(b), len(http2Preface))
	return n >= len("PRI") && string(b[:n]) == http2Preface[:n]
}

// rpcConn is a connection without heads of HTTP/1, which limitedConn would count.
type rpcConn struct{ *limitedConn }

// Read implements net.Conn.
func (c *rpcConn) Read(p []byte) (int, error) { return c.unread.read(c.Conn, p) }

// inbox is the listener by which a server gets connections that another has accepted.
type inbox struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newInbox() *inbox {
	return &inbox{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *inbox) handOver(c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		c.Close()
	}
}

// Accept implements net.Listener.
func (l *inbox) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. The server calls it.
func (l *inbox) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener. A connection has that of the listener that accepted it.
func (l *inbox) Addr() net.Addr { return &net.TCPAddr{} }

// serveClients serves the client port of a member. Package front answers plain requests, and hands
// the others on.
func (s *server) serveClients(api http.Handler, limits httpapi.Limits) {
	others := s.front.Others()
	if s.v3.conns != nil {
		others = sorter{others, s.v3.conns, false}
		if slices.ContainsFunc(s.clients, func(l listener) bool { return l.secure }) {
			s.serveSniffed(api, limits)
		}
	}
	s.accept(s.clientPort.Serve, others)
	for _, l := range s.clients {
		if l.onlyRPC {
			continue
		}
		s.log.Info("serving client requests on " + l.url())
		if l.secure {
			s.serveSecure(l, s.clientPort)
		} else {
			s.accept(s.front.Serve, l.Listener)
		}
	}
}

// serveRPC serves the listeners on which only gRPC is spoken.
func (s *server) serveRPC(limits httpapi.Limits) {
	for _, l := range s.clients {
		if !l.onlyRPC {
			continue
		}
		if s.rpcPort == nil {
			s.rpcPort = s.newClientPort(http.HandlerFunc(s.answerRPC), limits)
		}
		s.log.Info("serving gRPC requests on " + l.url())
		if l.secure {
			s.serveSecure(l, s.rpcPort)
		} else {
			s.accept(s.rpcPort.Serve, sorter{l.Listener, s.v3.conns, true})
		}
	}
}

// answerRPC answers the clients that offer HTTP/1.1 in their TLS handshake.
func (s *server) answerRPC(w http.ResponseWriter, r *http.Request) {
	if isRPC(r) {
		s.v3.server.ServeHTTP(w, r)
		return
	}
	http.Error(w, "only gRPC is spoken here: HTTP is served on --listen-client-http-urls", http.StatusNotFound)
}

func isRPC(r *http.Request) bool {
	return r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
}
