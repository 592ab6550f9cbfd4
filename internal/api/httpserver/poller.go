package httpserver

import (
	"errors"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"pando/internal/network/socket"
)

// poller watches parked connections with epoll(7). Go's own poller would need a goroutine for each.
//
// A connection has a slot in it from the first time that it is parked until it is closed or handed
// over. The kernel returns the slot's index and generation with each event, so that an event for a
// connection that has gone is not taken for one of the next connection in its slot.
type poller struct {
	epoll *os.File
	raw   syscall.RawConn

	mu         sync.Mutex
	conns      []*conn  // by slot; nil if the slot is free
	free       []uint32 // slots that are free
	generation []uint32 // by slot: changes when the slot is taken and when it becomes free
}

// pollerGoroutines is how many goroutines run the poller. They read and parse the requests of busy
// writers, which is about a quarter of a PUT's CPU time.
func pollerGoroutines() int { return max(1, runtime.GOMAXPROCS(0)/4) }

// slot is a connection's slot in the poller, and its descriptor.
type slot struct {
	raw        syscall.RawConn
	index      uint32
	generation uint32
}

// connAt returns the connection in a slot, nil if it is not the one of that generation.
func (p *poller) connAt(index, generation uint32) *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.generation[index] != generation {
		return nil
	}
	return p.conns[index]
}

// add gives a connection a free slot, or a new one.
func (p *poller) add(c *conn) {
	raw, err := c.sock.SyscallConn()
	if err != nil {
		panic("httpserver: a connection without a descriptor: " + err.Error())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	index := uint32(len(p.conns))
	if n := len(p.free); n > 0 {
		index = p.free[n-1]
		p.free = p.free[:n-1]
	} else {
		p.conns, p.generation = append(p.conns, nil), append(p.generation, 0)
	}
	p.generation[index]++
	p.conns[index] = c
	c.slot = slot{raw, index, p.generation[index]}
}

func (p *poller) close() { p.epoll.Close() }

// tryWrite writes as much as the kernel takes without waiting. Unless all has been sent, a write of
// the rest has to follow, even if that is empty.
func (c *conn) tryWrite(b []byte) (n int, sent bool, err error) {
	if c.secured != nil {
		return c.secured.WriteNow(b)
	}
	n, err = socket.WriteNow(c.slot.raw, b)
	if err != nil && !isWouldBlock(err) {
		return 0, false, &net.OpError{Op: "write", Err: err}
	}
	return n, n == len(b), nil
}

// isWouldBlock reports whether a system call did nothing because it would have had to wait.
func isWouldBlock(err error) bool { return errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINTR) }
