// Package console owns a command's standard output and standard error: results, warnings and progress
// bars. It keeps stored text from controlling a terminal, and passwords in URLs out of messages. It
// reads no input, and opens no connection. output.go has the formats of the flag --output.
package console

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"sync/atomic"
)

// Console is the output of one command, with the settings that decide how the output looks.
type Console struct {
	Out *bufio.Writer // flushed when the command ends, and before it waits
	Err io.Writer     // takes warnings, notes and errors

	Etcdctl bool   // the program was called by that name, and behaves as etcd's client does
	Format  Format // the value of --output
	V3      bool   // --v3 was given, so a key may have any bytes
	Escaped bool   // invisible characters in keys and values are escaped

	terminal    *terminal              // standard output, if that is a terminal
	errTerminal *terminal              // standard error, if that is a terminal
	warned      atomic.Pointer[string] // the last warning
}

// New returns a console that writes to two files, each of which may be a terminal.
func New(stdout, stderr *os.File, etcdctl bool) *Console {
	out, errOut := guarded(stdout), guarded(stderr)
	c := &Console{Out: bufio.NewWriter(out), Err: messageWriter{errOut}, Etcdctl: etcdctl}
	c.errTerminal, _ = errOut.(*terminal)
	c.terminal, c.Escaped = out.(*terminal)
	return c
}

// ErrIsTerminal reports whether standard error is a terminal.
func (c *Console) ErrIsTerminal() bool { return c.errTerminal != nil }

// Program returns the program's name for messages: "pando" or "etcdctl".
func (c *Console) Program() string {
	if c.Etcdctl {
		return "etcdctl"
	}
	return "pando"
}

// JSON reports whether results are to be printed as JSON.
func (c *Console) JSON() bool { return c.Format == JSON }

// Show prints a result: value with -o json, and otherwise what text writes to c.Out.
func (c *Console) Show(value any, text func()) error {
	return c.Format.Print(c.Out, value, func() error {
		text()
		_, err := c.Out.Write(nil) // the writer keeps its first error
		return err
	})
}

// ShowLine is Show for a text of one line.
func (c *Console) ShowLine(value any, line string) error { return c.Format.Println(c.Out, value, line) }

// Warn prints a warning, unless it is the same as the last one.
func (c *Console) Warn(text string) {
	if last := c.warned.Swap(&text); last == nil || *last != text {
		fmt.Fprintln(c.Err, "warning:", text)
	}
}

// Flush writes what has been printed so far. A pipe that nobody reads ends the command.
func (c *Console) Flush() error { return c.Out.Flush() }
