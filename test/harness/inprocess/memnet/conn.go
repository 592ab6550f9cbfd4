package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection. A write never waits.
type conn struct {
	host     *Host
	other    *conn
	changed  *sync.Cond // on the network's lock
	incoming []segment
	deadline time.Time // of reads
	closed   bool
}

const maxSegment = 8 << 10 // bytes

type segment struct {
	data    []byte
	arrival time.Time
}

// newConn needs the lock.
func (h *Host) newConn() *conn {
	c := &conn{host: h, changed: sync.NewCond(&h.n.mu)}
	h.n.open[c] = true
	return c
}

// lock takes the network's lock, and returns the function that releases it.
func (c *conn) lock() func() {
	c.host.n.mu.Lock()
	return c.host.n.mu.Unlock
}

// hears reports whether the way from the other end is open. It needs the lock.
func (c *conn) hears() bool { return !c.host.n.cut[way{c.other.host.name, c.host.name}] }

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	defer c.lock()()
	for {
		switch {
		case c.closed:
			return 0, net.ErrClosed
		case !c.deadline.IsZero() && !time.Now().Before(c.deadline):
			return 0, os.ErrDeadlineExceeded
		case !c.hears(), len(c.incoming) == 0 && !c.other.closed:
			c.wait(c.deadline)
		case len(c.incoming) == 0:
			return 0, io.EOF
		case time.Now().Before(c.incoming[0].arrival):
			c.wait(c.incoming[0].arrival)
		default:
			return c.take(p), nil
		}
	}
}

func (c *conn) take(p []byte) int {
	first := &c.incoming[0]
	n := copy(p, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		c.incoming = c.incoming[1:]
	}
	return n
}

// wait returns after a change, or at a time unless that is zero. It needs the lock.
func (c *conn) wait(until time.Time) {
	if !until.IsZero() {
		timer := time.AfterFunc(time.Until(until), func() {
			defer c.lock()()
			c.changed.Broadcast()
		})
		defer timer.Stop()
	}
	c.changed.Wait()
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	defer c.lock()()
	n := c.host.n
	if c.closed || c.other.closed && c.hears() || n.refused != "" && bytes.HasPrefix(p, []byte(n.refused)) {
		return 0, syscall.EPIPE
	}
	for data := range slices.Chunk(bytes.Clone(p), maxSegment) {
		c.other.incoming = append(c.other.incoming, segment{data, c.other.arrivalOf(data)})
	}
	c.other.changed.Broadcast()
	return len(p), nil
}

// arrivalOf returns when a segment that is sent now reaches this end. It needs the lock.
func (c *conn) arrivalOf(data []byte) time.Time {
	at, rate := time.Now().Add(c.host.n.delay), c.host.n.rates[c.host.name]
	if rate == 0 {
		return at
	}
	if last := len(c.incoming) - 1; last >= 0 && c.incoming[last].arrival.After(at) {
		at = c.incoming[last].arrival
	}
	return at.Add(time.Duration(len(data)) * time.Second / time.Duration(rate))
}

// Close implements net.Conn.
func (c *conn) Close() error {
	defer c.lock()()
	c.close()
	return nil
}

func (c *conn) close() {
	c.closed = true
	delete(c.host.n.open, c)
	c.changed.Broadcast()
	c.other.changed.Broadcast()
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(at time.Time) error {
	defer c.lock()()
	c.deadline = at
	c.changed.Broadcast()
	return nil
}

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(at time.Time) error { return c.SetReadDeadline(at) }

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.host.name)} }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.other.LocalAddr() }
