package ports

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pando/httpapi"
	"pando/internal/network/socket"
	"pando/internal/security/budget"
)

// keepAlive is how often the system asks whether a silent client is still there
// (docs/dev/spec/keys.md, section 17).
const keepAlive = 30 * time.Second

// listener is one bound socket. TLS, if it is spoken there, begins above it.
type listener struct {
	net.Listener
	secure  bool
	onlyRPC bool // HTTP is not served there
}

// listeners are the bound sockets of one port kind.
type listeners []listener

func (ls listeners) anySecure() bool {
	return slices.ContainsFunc(ls, func(l listener) bool { return l.secure })
}

// turnedAway is how many connections beyond a limit are told so at the same time,
// and refusalTime how long each may take to hear it.
const (
	turnedAway  = 20
	refusalTime = time.Second
)

// limit lets at most n connections be open over all the listeners together.
// turnedAway more are accepted for refusalTime and get no answer but that there
// are too many (httpapi.Conn); beyond that clients wait in the system's queue.
// File descriptors stay free for the log and the snapshots. limitUnsent limits the
// unsent bytes of every connection.
func (ls listeners) limit(n int, limitUnsent bool, onRefusal func(*holders)) {
	slots, refusals, heads := make(chan struct{}, n), make(chan struct{}, turnedAway), httpapi.NewHeads()
	held := newHolders()
	for i, l := range ls {
		ls[i].Listener = &limited{
			Listener: l.Listener, secure: l.secure, slots: slots, refusals: refusals, heads: heads,
			holders: held, onRefusal: onRefusal, limitUnsent: limitUnsent, closed: make(chan struct{}),
		}
	}
}

// limited shares its slots with the other listeners of the port kind, which is
// why it is not x/net's LimitListener.
type limited struct {
	net.Listener
	secure          bool
	limitUnsent     bool
	slots, refusals chan struct{}
	heads           *httpapi.Heads
	holders         *holders
	onRefusal       func(*holders)
	closed          chan struct{}
	once            sync.Once
}

// Accept waits for a connection, and for a slot of either kind.
func (l *limited) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	select {
	case l.slots <- struct{}{}:
		return l.newConn(c, l.slots), nil
	default:
	}
	select {
	case l.slots <- struct{}{}:
		return l.newConn(c, l.slots), nil
	case l.refusals <- struct{}{}:
		l.onRefusal(l.holders)
		refused := l.newConn(c, l.refusals)
		refused.end = time.AfterFunc(refusalTime, func() { _ = c.Close() })
		return refused, nil
	case <-l.closed:
		c.Close()
		return nil, net.ErrClosed
	}
}

func (l *limited) newConn(c net.Conn, slot chan struct{}) *limitedConn {
	conn := &limitedConn{Conn: c, slot: slot, heads: l.heads, head: l.heads.New()}
	if slot == l.slots {
		conn.holders = l.holders
		conn.holders.add(c, 1)
	}
	if l.secure {
		if conn.wire = socket.NewWire(c); conn.wire != nil {
			conn.Conn = conn.wire
		}
	}
	if l.limitUnsent {
		conn.limitUnsent()
	}
	return conn
}

// Close ends a waiting Accept as well.
func (l *limited) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

type limitedConn struct {
	net.Conn
	slot    chan struct{}
	holders *holders // nil for a refused connection
	heads   *httpapi.Heads
	head    *httpapi.Head
	end     *time.Timer // of one too many; nil if it may stay
	once    sync.Once
	closed  atomic.Bool
	// account is set before net/http serves the connection.
	account atomic.Pointer[budget.Account]
	// onClose is set while package httpserver serves the connection over TLS.
	onClose atomic.Pointer[func()]
	// endUse is set while the connection counts as a use of its client's certificate.
	endUse atomic.Pointer[func()]
	// unread is what package httpserver has read of a request that it has handed on.
	unread readAgain
	// preface is how many bytes of HTTP/2's preface have come; negative once others have.
	preface int

	// These are for a securePort.
	wire        *socket.Wire // Conn; nil without TLS or without a descriptor
	offersHTTP1 bool         // in its handshake
	records     recordJoiner
}

// NetConn implements httpserver.Conn.
func (c *limitedConn) NetConn() net.Conn { return c.Conn }

// Unread implements httpserver.Conn.
func (c *limitedConn) Unread(b []byte) { c.unread = b }

// Read meters what a request's head takes.
func (c *limitedConn) Read(p []byte) (int, error) {
	n, err := c.unread.read(c.Conn, p)
	if c.speaksHTTP2(p[:n]) {
		return n, err // whose heads are counted request by request
	}
	if refused := c.head.Count(p[:n]); refused != nil {
		return 0, refused
	}
	return n, err
}

// Write implements net.Conn.
func (c *limitedConn) Write(p []byte) (int, error) { return c.records.pass(p, c.send) }

// send tells the account how a long message gets on.
func (c *limitedConn) send(p []byte) (int, error) { return c.account.Load().Send(c.Conn, p) }

// speaksHTTP2 reports whether the connection has begun as HTTP/2 without TLS.
func (c *limitedConn) speaksHTTP2(read []byte) bool {
	if c.preface >= 0 && c.preface < len(http2Preface) {
		n := min(len(read), len(http2Preface)-c.preface)
		if string(read[:n]) != http2Preface[c.preface:c.preface+n] {
			c.preface = -1
			return false
		}
		c.preface += n
	}
	return c.preface == len(http2Preface)
}

// Head implements httpapi.Conn.
func (c *limitedConn) Head() *httpapi.Head { return c.head }

// Refused implements httpapi.Conn and httpserver.Conn.
func (c *limitedConn) Refused() bool { return c.end != nil }

// CloseWrite lets the HTTP server say that it is done before it closes a
// connection that the client still sends on: the answer gets through.
func (c *limitedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Close gives the slot back, once.
func (c *limitedConn) Close() error {
	err := c.Conn.Close()
	c.closed.Store(true)
	c.releaseCertificate()
	c.once.Do(func() {
		if c.end != nil {
			c.end.Stop()
		}
		c.head.Close()
		if account := c.account.Load(); account != nil {
			account.Close()
		}
		if c.holders != nil {
			c.holders.add(c, -1)
		}
		<-c.slot
	})
	if tell := c.onClose.Load(); tell != nil {
		(*tell)()
	}
	return err
}

// Closed tells package tlsconfig that it can forget the connection.
func (c *limitedConn) Closed() bool { return c.closed.Load() }

// url is where the listener is bound.
func (l listener) url() string {
	scheme := "http"
	if l.Addr().Network() == "unix" {
		scheme = "unix"
	}
	if l.secure {
		scheme += "s"
	}
	return scheme + "://" + l.Addr().String()
}

func (ls listeners) close() {
	for _, l := range ls {
		l.Close()
	}
}
