package socket

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ReadNow reads what has come on a socket that does not block, and waits for nothing: the error is EAGAIN then. 0 bytes without
// an error are the end.
func ReadNow(c syscall.RawConn, p []byte) (int, error) {
	o := begin(p)
	return o.now(c.Control(o.readNow))
}

// WriteNow writes in the same way, with one system call.
func WriteNow(c syscall.RawConn, p []byte) (int, error) {
	o := begin(p)
	return o.now(c.Control(o.writeNow))
}

// now ends an operation that did not wait. err is that of Control.
func (o *operation) now(err error) (int, error) {
	n, failed := o.end()
	if err == nil && failed != 0 {
		err = failed
	}
	return n, err
}

// maxNow is what WriteNow writes with one system call, in bytes.
const maxNow = 64 << 10

// WriteNow writes what there is room for, and waits for nothing. It returns how many bytes that were; too little room is no error.
func (c *Conn) WriteNow(p []byte) (int, error) {
	var n int
	var failed syscall.Errno
	err := c.raw.Write(func(fd uintptr) bool {
		for n < len(p) && failed == 0 {
			var once int
			once, failed = send(fd, p[n:min(len(p), n+maxNow)])
			n += once
		}
		return true
	})
	if failed == syscall.EAGAIN {
		failed = 0
	}
	if err != nil || failed != 0 {
		return n, c.failure("write", err, failed)
	}
	return n, nil
}

// LimitUnsent has the system take no more than n bytes beyond what is on the way to the other end, so that what waits does so
// here, where it can be seen. A system that does not know how takes what it takes.
func (c *Conn) LimitUnsent(n int) {
	_ = c.raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n) })
}

// LimitUnanswered ends the connection when the system at its other end has left something unanswered for so long, or has had no
// room for more: it fails then with ETIMEDOUT, after a quarter of an hour otherwise. The limit counts in milliseconds.
func (c *Conn) LimitUnanswered(d time.Duration) {
	_ = c.raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
	})
}

// Unacknowledged returns how many written bytes the other end has not acknowledged yet, or 0 if the
// system does not say.
func (c *Conn) Unacknowledged() (n int) {
	_ = c.raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	return n
}
