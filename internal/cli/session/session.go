// Package session gives a command its way to the cluster. It owns the global flags and their variables,
// standard input, --total-timeout, and the diagnosis of a failed connection. It connects only when a
// command asks, prints only to its console, and imports no command. Both clients use localmember.go to find
// the member on this machine, and tlsvars.go to fall back on each other's TLS variables.
package session

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"pando/internal/cli/console"
	"pando/internal/cli/undo"
	"pando/internal/network/endpoint"
)

// Action runs a command. It receives the arguments that are not flags.
type Action func(ctx context.Context, s *Session, words []string) error

// Session is one run of a command: its console, its input, and the flags that every command takes.
type Session struct {
	*console.Console
	globals
	In    io.Reader       // standard input; read it inside AwaitInput
	Given map[string]bool // the names of the flags on the command line
	At    *undo.Moment    // the value of --at, or nil

	Timeout       time.Duration // --timeout, which a command may shorten before it connects
	NoSync        bool          // --no-sync
	Help, Version bool          // --help and --version

	command      string // the name of the command
	limit        timeLimit
	local        localSearch
	doubted      atomic.Bool // the outcome of one of the command's writes is unknown
	foundNothing bool        // the directory that the command read was empty

	passwordOrigin string // describes the password file that was read, for a refused login
}

// New returns a session whose flags are still to be defined and parsed.
func New(con *console.Console, stdin io.Reader) *Session {
	return &Session{Console: con, In: stdin, Given: map[string]bool{}}
}

// Begin returns the context for a command's Action, which --total-timeout ends. A long command has no
// limit by default. Nor has a command with --v3, which may read many pages.
func (s *Session) Begin(ctx context.Context, command string, long bool) (context.Context, context.CancelFunc) {
	s.command = command
	ctx, cancel := context.WithCancelCause(endpoint.TrackDoubt(ctx, &s.doubted))
	s.limit = timeLimit{ctx: ctx, end: time.Now().Add(s.totalTimeout)}
	long = long || s.V3 || s.Given["at"] || s.Given["wait"]
	if s.totalTimeout > 0 && (!long || s.Given["total-timeout"]) {
		late := fmt.Errorf("%w (%s)", ErrTotalTimeout, s.totalTimeout)
		s.limit.timer = time.AfterFunc(s.totalTimeout, func() { cancel(late) })
	}
	return ctx, func() { cancel(nil) }
}

// OutcomeUnknown reports whether one of the command's writes may or may not have happened.
func (s *Session) OutcomeUnknown() bool { return s.doubted.Load() }
