//go:build linux && !portable

package bench

import (
	"context"
	"encoding/binary"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// timer sleeps to within some ten microseconds by a timer of the kernel (timerfd_create(2)): the
// runtime's own wakes an idle process at whole milliseconds, which would be seen in every latency.
// One goroutine uses it.
type timer struct {
	fd   int // file's
	file *os.File
	stop func() bool
}

// newTimer is a timer whose sleep ends early when ctx ends.
func newTimer(ctx context.Context) (*timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	t := &timer{fd: fd, file: os.NewFile(uintptr(fd), "timerfd")}
	t.stop = context.AfterFunc(ctx, func() { _ = t.file.SetReadDeadline(time.Unix(1, 0)) }) // closed at worst
	return t, nil
}

// sleep returns false if it ended early.
func (t *timer) sleep(d time.Duration) bool {
	err := unix.TimerfdSettime(t.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
	if err != nil {
		return false // the kernel refuses times out of range only, which run's bounds leave out
	}
	var expirations [8]byte
	_, err = t.file.Read(expirations[:])
	return err == nil && binary.NativeEndian.Uint64(expirations[:]) > 0
}

func (t *timer) close() {
	t.stop()
	_ = t.file.Close() // nothing was written
}
