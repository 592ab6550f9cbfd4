package httpserver

import "pando/internal/network/httpconn"

// ClientLeft reports whether the client has closed its side of the connection. Only a handler that
// may wait calls it.
func (w *response) ClientLeft() bool {
	c := w.conn
	c.server.poller.listen(c) // readNow needs the connection's slot
	var next [1]byte
	n, err := c.readNow(next[:])
	if n == 0 {
		return !isWouldBlock(err)
	}
	c.growBuffer(c.filled + 1) // the byte belongs to the client's next request
	c.filled += copy(c.buf[c.filled:], next[:])
	return false
}

// Package httpapi finds this by type assertion.
var _ httpconn.DepartureTeller = (*response)(nil)
