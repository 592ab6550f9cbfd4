package ports

import (
	"net"
)

// http2Preface is how a connection begins on which HTTP/2 is spoken without TLS.
const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// sorter hands connections on that begin with HTTP/2 to the gRPC server, or all of them, and returns the others.
type sorter struct {
	net.Listener
	toRPC func(net.Conn)
	all   bool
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
		ours.preface = len(http2Preface) // it has no heads of HTTP/1 to count
		s.toRPC(ours)
	}
}

// beginsHTTP2 reports whether a connection of which only b has come so far speaks HTTP/2. No method of HTTP/1 begins with PRI,
// and package httpserver hands nothing shorter on.
func beginsHTTP2(b []byte) bool {
	n := min(len(b), len("PRI * HTTP/2.0\r\n"))
	return n >= len("PRI") && string(b[:n]) == http2Preface[:n]
}
