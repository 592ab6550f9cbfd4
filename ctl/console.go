package ctl

import (
	"bufio"
	"io"
	"os"
	"sync/atomic"

	"pando/internal/cli/output"
)

// console is the output of one command, with the settings that decide how the output looks.
type console struct {
	out *bufio.Writer // flushed when the command ends, and before it waits
	err io.Writer     // takes warnings, notes and errors

	etcdctl bool          // the program was called by that name, and behaves as etcd's client does
	output  output.Format // the value of --output
	v3      bool          // --v3 was given, so a key may have any bytes
	escaped bool          // invisible characters in keys and values are escaped

	terminal    *terminal              // standard output, if that is a terminal
	errTerminal *terminal              // standard error, if that is a terminal
	warned      atomic.Pointer[string] // the last warning
}

// newConsole returns a console that writes to two files, each of which may be a terminal.
func newConsole(stdout, stderr *os.File, etcdctl bool) *console {
	out, errOut := guarded(stdout), guarded(stderr)
	c := &console{out: bufio.NewWriter(out), err: redactor{errOut}, etcdctl: etcdctl}
	c.errTerminal, _ = errOut.(*terminal)
	c.terminal, c.escaped = out.(*terminal)
	return c
}

// errIsTerminal reports whether standard error is a terminal.
func (c *console) errIsTerminal() bool { return c.errTerminal != nil }
