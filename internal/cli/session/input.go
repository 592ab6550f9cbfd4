package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"
)

// ErrTotalTimeout is wrapped by the cause of a context that --total-timeout has ended.
var ErrTotalTimeout error = totalTimeout{}

// totalTimeout counts as a context's deadline, so that a lock can tell it from an interruption.
type totalTimeout struct{}

func (totalTimeout) Error() string        { return "the command took longer than --total-timeout" }
func (totalTimeout) Is(target error) bool { return target == context.DeadlineExceeded }

// timeLimit is --total-timeout. Its clock stops while the command waits for input.
type timeLimit struct {
	ctx   context.Context // the command's context, which a signal ends too
	timer *time.Timer     // nil if there is no limit
	end   time.Time
}

// pause stops the clock until resume is called.
func (l *timeLimit) pause() (resume func()) {
	if l.timer == nil {
		return func() {}
	}
	l.timer.Stop()
	left := time.Until(l.end)
	return func() {
		l.end = time.Now().Add(left)
		l.timer.Reset(left)
	}
}

// AwaitInput returns the result of read, unless a signal comes first. A read cannot be interrupted,
// so after a signal its goroutine ends with the process.
func AwaitInput[T any](s *Session, read func() (T, error)) (T, error) {
	resume := s.limit.pause()
	defer resume()
	var input, none T
	done := make(chan error, 1)
	go func() {
		var err error
		input, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return input, err
	case <-s.limit.ctx.Done():
		return none, context.Cause(s.limit.ctx)
	}
}

// maxLine limits a password, and the answer to a question.
const maxLine = 1 << 20

// ReadLine returns a line of standard input with its line break. It reads no further, because the
// rest may be for the next prompt, or for a program that the command runs.
func (s *Session) ReadLine() (line []byte, err error) {
	var next [1]byte
	for next[0] != '\n' {
		if len(line) == maxLine {
			return nil, errors.New("the line on standard input is too long")
		}
		if _, err := io.ReadFull(s.In, next[:]); err != nil {
			return line, err
		}
		line = append(line, next[0])
	}
	return line, nil
}

// AskPassword reads a password: from the terminal without showing it, or a line of standard input.
func (s *Session) AskPassword(prompt string) (string, error) {
	to := s.Err
	// etcd's client prompts on standard output, but none of its commands writes a file there.
	if s.Etcdctl && s.command != "backup" && s.command != "export" {
		to = s.Out
	}
	fmt.Fprint(to, prompt)
	defer func() {
		fmt.Fprintln(to)
		_ = s.Out.Flush() // an error shows with the next write
	}()
	if err := s.Out.Flush(); err != nil {
		return "", err
	}
	read := s.ReadLine
	if f, ok := s.In.(*os.File); ok {
		fd := int(f.Fd())
		if state, err := term.GetState(fd); err == nil {
			defer term.Restore(fd, state) // or Ctrl-C would leave the echo off
			read = func() ([]byte, error) { return term.ReadPassword(fd) }
		}
	}
	line, err := AwaitInput(s, read)
	if err == io.EOF && len(line) > 0 {
		err = nil
	}
	if err == io.EOF && !s.Etcdctl {
		err = errors.New("no password on standard input: pass it there, or run this in a terminal")
	}
	if s.Etcdctl {
		return strings.TrimRight(string(line), "\r\n"), err
	}
	// A file must give the same password here as in --password-file. In little-endian UTF-16, ReadLine
	// has stopped in the middle of the line break.
	if bytes.HasPrefix(line, []byte("\xff\xfe")) && len(line)%2 == 1 {
		line = append(line, 0)
	}
	return decodePassword(line), err
}
