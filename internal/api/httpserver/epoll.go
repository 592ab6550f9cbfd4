//go:build linux && !portable

package httpserver

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// maxEvents is how many events one system call returns.
const maxEvents = 128

func newPoller() (*poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("httpserver: epoll: %w", err)
	}
	if err := unix.SetNonblock(fd, true); err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("httpserver: epoll: %w", err)
	}
	p := &poller{epoll: os.NewFile(uintptr(fd), "epoll")} // Go's poller watches this one
	if p.raw, err = p.epoll.SyscallConn(); err != nil {
		p.epoll.Close()
		return nil, fmt.Errorf("httpserver: epoll: %w", err)
	}
	return p, nil
}

// run passes events to their connections, until the poller is closed. It calls served after each batch.
// Several goroutines may run it. They take turns at waiting, and only a connection's owner serves it.
func (p *poller) run(served func()) {
	events := make([]unix.EpollEvent, maxEvents)
	for {
		n, failed := 0, error(nil)
		err := p.raw.Read(func(fd uintptr) bool {
			n, failed = unix.EpollWait(int(fd), events, 0)
			return n > 0 || failed != nil && failed != unix.EINTR
		})
		if err != nil || failed != nil {
			return // the poller was closed
		}
		for _, e := range events[:n] {
			if c := p.connAt(uint32(e.Fd), uint32(e.Pad)); c != nil {
				c.onEvent(meaning(e.Events))
			}
		}
		served()
	}
}

// meaning is what events say of a connection.
func meaning(events uint32) (heard uint32) {
	if events&unix.EPOLLIN != 0 {
		heard |= hasSent
	}
	if events&unix.EPOLLRDHUP != 0 {
		heard |= hasLeft
	}
	if events&(unix.EPOLLERR|unix.EPOLLHUP) != 0 {
		heard |= isBroken
	}
	return heard
}

// listen has the poller report all that happens to a connection from now on, and what has happened already. Its owner calls
// it.
func (p *poller) listen(c *conn) {
	if c.listened {
		return
	}
	op := unix.EPOLL_CTL_MOD
	if c.slot.raw == nil {
		op = unix.EPOLL_CTL_ADD
		p.add(c)
	}
	c.listened = true
	c.heard.Store(c.unreported())
	p.control(c.slot, op, unix.EPOLLET|unix.EPOLLIN|unix.EPOLLRDHUP)
}

// ignore ends that, for a connection whose goroutine waits for requests itself.
func (p *poller) ignore(c *conn) {
	if c.listened {
		c.listened = false
		p.control(c.slot, unix.EPOLL_CTL_MOD, unix.EPOLLET)
	}
}

// control calls epoll_ctl(2). It does nothing for a connection that is closed.
func (p *poller) control(s slot, op int, events uint32) {
	e := unix.EpollEvent{Events: events, Fd: int32(s.index), Pad: int32(s.generation)}
	_ = p.raw.Control(func(epoll uintptr) {
		_ = s.raw.Control(func(fd uintptr) { _ = unix.EpollCtl(int(epoll), op, int(fd), &e) })
	})
}

// remove frees the slot of a connection, before it is closed or handed over to net/http.
func (p *poller) remove(c *conn) {
	if c.slot.raw == nil {
		return
	}
	p.control(c.slot, unix.EPOLL_CTL_DEL, 0)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns[c.slot.index] = nil
	p.generation[c.slot.index]++
	p.free = append(p.free, c.slot.index)
	c.slot = slot{}
}
