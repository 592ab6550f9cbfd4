package httpapi

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"

	"pando/httpapi/internal/wire"
)

// The head of a request with many short headers takes fifteen times its length in memory, and a
// client may send it slowly. So all heads on a port share a budget. A line costs more than its
// bytes; over TLS, lines cannot be counted.
const (
	// lineCost is what a line costs beside its bytes.
	lineCost = 96
	// freeHead is how much of each head costs nothing.
	freeHead = 8 << 10
	// headBudget is what all heads on a port may cost together.
	headBudget = 4 << 20
)

var newline = []byte{'\n'}

// errLongHeads is an error that net/http does not answer: it closes the connection. Clients try
// again then, but not after a 400.
var errLongHeads = &net.OpError{Op: "read", Err: errors.New("httpapi: too many long request headers at once")}

// Heads bounds the memory of the heads of all requests on a port.
type Heads struct{ budget wire.Allowance }

// NewHeads returns the Heads of one port.
func NewHeads() *Heads { return &Heads{wire.Allowance{Limit: headBudget}} }

// Head counts what one connection takes for the head of its request. The listener makes one for
// each connection.
type Head struct {
	of      *Heads
	mu      sync.Mutex
	read    int64 // cost of the head so far
	charged int64 // taken from the budget
	whole   bool  // the next bytes are no head: they are a body, or HTTP/2
	closed  bool
}

// New returns the Head of a connection.
func (h *Heads) New() *Head { return &Head{of: h} }

// Count is called by the connection's Read with what it has read. If it returns an error, there are
// too many long heads, and the connection has to be closed.
func (h *Head) Count(read []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.whole || h.closed {
		return nil
	}
	h.read += int64(len(read) + lineCost*bytes.Count(read, newline))
	more := h.read - freeHead - h.charged
	if more <= 0 {
		return nil
	}
	if !h.of.budget.Take(more) {
		return errLongHeads
	}
	h.charged += more
	return nil
}

// Close gives back what the connection has taken of the budget.
func (h *Head) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	h.release()
}

func (h *Head) release() {
	if h.charged > 0 {
		h.of.budget.Give(h.charged)
	}
	h.read, h.charged = 0, 0
}

// complete says that the head has been read. Its memory counts until the next head begins.
func (h *Head) complete() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.whole = true
}

// next says that the next bytes are a head.
func (h *Head) next() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.whole = false
	h.release()
}

// exempt stops counting for a connection of HTTP/2. guardConnections counts its requests one by one.
func (h *Head) exempt() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.whole = true
	h.release()
}

// Conn is a connection as the listeners return it.
type Conn interface {
	// Refused reports whether there are too many connections. Then this one gets an answer of 503
	// and is closed.
	Refused() bool
	// Head counts what is read from the connection.
	Head() *Head
}

// connOf returns the Conn below TLS, nil if there is none.
func connOf(c net.Conn) Conn {
	if secured, ok := c.(*tls.Conn); ok {
		c = secured.NetConn()
	}
	ours, _ := c.(Conn)
	return ours
}

// followState is http.Server.ConnState.
func followState(c net.Conn, state http.ConnState) {
	ours := connOf(c)
	if ours == nil {
		return
	}
	secured, _ := c.(*tls.Conn)
	switch {
	case state == http.StateIdle && (secured == nil || secured.ConnectionState().NegotiatedProtocol != "h2"):
		ours.Head().next()
	case state == http.StateActive && secured != nil && secured.ConnectionState().NegotiatedProtocol == "h2":
		ours.Head().exempt()
	}
}

// headSize is the length of the head of an HTTP/2 request, counted as RFC 9113 does (section
// 6.5.2).
func headSize(r *http.Request) int64 {
	n := len(r.RequestURI)
	for name, values := range r.Header {
		for _, v := range values {
			n += len(name) + len(v) + 32
		}
	}
	return int64(n)
}
