// Package exit has the client's exit statuses, and the errors that carry them. It prints nothing and
// never ends the process: a command returns its error, and package clientcmd does both.
package exit

import (
	"cmp"
	"errors"
	"fmt"
	"syscall"

	"pando/client"
	"pando/internal/cli/v3conn"
)

// The exit statuses of etcd's client.
const (
	StatusOK          = 0
	StatusUsage       = 1 // or a refused change of members, users or roles
	StatusUnreachable = 2 // no endpoint has answered
	StatusRefused     = 4 // the server refuses, or failed
	StatusUnhealthy   = 5
	StatusSignal      = 128 // and the signal's number, as shells have it
)

// StatusBadLine is the status of wrong usage in the server, and in the commands of package localcmd.
const StatusBadLine = 2

// Error is an error that knows how the process ends.
type Error struct {
	Status int
	Text   string // to be printed as it is, on a line of its own; "": nothing
	Cause  error  // that the text was made from, or nil
}

func (e *Error) Error() string { return e.Text }

// RootCause is the error before it was given any exit status.
func (e *Error) RootCause() error {
	if inner, ok := errors.AsType[*Error](e.Cause); ok {
		return inner.RootCause()
	}
	return cmp.Or(e.Cause, error(e))
}

// With gives an error an exit status.
func With(status int, err error) *Error {
	return &Error{Status: status, Text: Text(err), Cause: err}
}

// Usage returns the error of a command that was called in the wrong way.
func Usage(text string) *Error { return &Error{Status: StatusUsage, Text: text} }

// BadLine is Usage for the commands of package localcmd.
func BadLine(err error) *Error { return &Error{Status: StatusBadLine, Text: err.Error(), Cause: err} }

// Failed gives an error the status 1. It keeps only the text, so no advice depends on the cause.
func Failed(err error) *Error { return Usage(Text(err)) }

// NoContact gives the error of a command's first request its exit status, if no endpoint has answered.
func NoContact(err error) error {
	if v3conn.Unavailable(err) {
		return With(StatusUnreachable, err)
	}
	return err
}

// Prefix begins an error's text, except in commands for members, users and roles.
const Prefix = "Error:  "

// Text returns an error as etcd's client prints it.
func Text(err error) string { return Prefix + Detail(err) }

// Detail is Text without the prefix. It has a line for each endpoint that did not answer.
func Detail(err error) string {
	var none *client.UnavailableError
	if !errors.As(err, &none) {
		return err.Error()
	}
	text := "client: etcd cluster is unavailable or misconfigured"
	for i, why := range none.Failures {
		text += fmt.Sprintf("\nerror #%d: %v", i, why)
	}
	return text
}

// Interrupt is the cause of a context that a signal has ended.
type Interrupt struct{ Signal syscall.Signal }

func (i *Interrupt) Error() string { return i.Signal.String() }
