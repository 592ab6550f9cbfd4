//go:build !linux || portable

package socket

import (
	"syscall"
	"time"
)

// receive and send use package syscall, because macOS does not support system calls by number.
func receive(fd uintptr, p []byte) (int, syscall.Errno) { return call(syscall.Read, fd, p) }
func send(fd uintptr, p []byte) (int, syscall.Errno)    { return call(syscall.Write, fd, p) }

func call(transfer func(int, []byte) (int, error), fd uintptr, p []byte) (int, syscall.Errno) {
	for {
		n, err := transfer(int(fd), p)
		failed, _ := err.(syscall.Errno)
		if failed != syscall.EINTR {
			return max(n, 0), failed
		}
	}
}

// LimitUnsent has no effect on this system.
func (c *Conn) LimitUnsent(n int) {}

// LimitUnanswered has no effect on this system, so a dead link is noticed later than on Linux.
func (c *Conn) LimitUnanswered(d time.Duration) {}

// Unacknowledged returns 0, because this system does not report unacknowledged bytes.
func (c *Conn) Unacknowledged() (n int) { return 0 }

// Stalled is always false, because only Linux tells.
func (c *Conn) Stalled() (stalled bool) { return false }
