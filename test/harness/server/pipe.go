package server

import (
	"errors"
	"io"
	"os"
	"sync"
	"syscall"
)

// pipeSize is what a pipe holds, so one read of that size empties it.
const pipeSize = 64 << 10

// pipe carries the output of a process to a writer. Unlike the pipe of os/exec it can be flushed, so
// a line that a server has written before an answer is there for whoever has that answer.
type pipe struct {
	in, out *os.File // the process writes to in
	raw     syscall.RawConn
	to      io.Writer // it never fails

	mu     sync.Mutex // held from a read until that is passed on
	buffer [pipeSize]byte
}

func newPipe(to io.Writer) (*pipe, error) {
	out, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	raw, err := out.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, in.Close(), out.Close())
	}
	return &pipe{in: in, out: out, raw: raw, to: to}, nil
}

// follow passes output on until no process has the pipe open. It is called once, after the process
// has been started or has failed to start.
func (p *pipe) follow() {
	p.in.Close()
	defer p.out.Close()
	_ = p.raw.Read(func(fd uintptr) (done bool) { // only follow closes the file
		for {
			if n, err := p.pass(fd); n <= 0 && err != syscall.EINTR {
				return err != syscall.EAGAIN
			}
		}
	})
}

// flush passes on all that has been written so far.
func (p *pipe) flush() {
	_ = p.raw.Control(func(fd uintptr) { _, _ = p.pass(fd) }) // a closed pipe has been read to its end
}

// pass passes on what the pipe holds, and does not wait.
func (p *pipe) pass(fd uintptr) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n, err := syscall.Read(int(fd), p.buffer[:])
	if n > 0 {
		_, _ = p.to.Write(p.buffer[:n])
	}
	return n, err
}
