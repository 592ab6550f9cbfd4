package console

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"pando/internal/network/urls"
)

// terminal is standard output or standard error, where that is a terminal. It escapes all that a
// terminal would obey, except for line feeds and tabs: whoever writes a key chooses such text.
type terminal struct {
	raw io.Writer

	mu      sync.Mutex
	partial []byte // the beginning of a character
}

// guarded returns a terminal for a file that is one, and otherwise the file.
func guarded(f *os.File) io.Writer {
	if term.IsTerminal(int(f.Fd())) {
		return &terminal{raw: f}
	}
	return f
}

// Write implements io.Writer. JSON stays JSON.
func (t *terminal) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	text, safe := append(t.partial, p...), make([]byte, 0, len(p))
	for utf8.FullRune(text) {
		r, size := utf8.DecodeRune(text)
		switch {
		case r < ' ' && r != '\n' && r != '\t', r == utf8.RuneError && size == 1:
			safe = fmt.Appendf(safe, `\x%02x`, text[0])
		case r > ' ' && unicode.In(r, unicode.Cc, unicode.Bidi_Control):
			safe = fmt.Appendf(safe, `\u%04x`, r)
		default:
			safe = append(safe, text[:size]...)
		}
		text = text[size:]
	}
	t.partial = text
	_, err := t.raw.Write(safe)
	return len(p), err
}

// Verbatim has print write its bytes as they are, also to a terminal.
func (c *Console) Verbatim(print func()) {
	if t := c.terminal; t != nil {
		_ = c.Out.Flush() // a terminal that has gone fails the next write, too
		c.Out.Reset(t.raw)
		c.terminal = nil
		defer func() {
			_ = c.Out.Flush()
			c.Out.Reset(t)
			c.terminal = t
		}()
	}
	print()
}

// messageWriter is standard error. It takes each write for a whole message, and hides the passwords of
// URLs. On a terminal it indents the later lines of a message, so that no key's name in a note, a
// warning or an error can pass for a message of its own.
type messageWriter struct{ to io.Writer }

var unindented = regexp.MustCompile(`\n([^\n\t ])`)

// Write implements io.Writer.
func (w messageWriter) Write(p []byte) (int, error) {
	message := urls.WithoutPasswords(p)
	if _, isTerminal := w.to.(*terminal); isTerminal {
		message = unindented.ReplaceAll(message, []byte("\n  $1"))
	}
	_, err := w.to.Write(message)
	return len(p), err
}

// Progress returns a function to call after each step. It draws a bar, but only on a terminal.
func (c *Console) Progress(what string, steps int) func() {
	if c.errTerminal == nil || steps < 100 {
		return func() {}
	}
	bar := progressbar.NewOptions(steps, progressbar.OptionSetWriter(c.errTerminal.raw), progressbar.OptionSetDescription(what),
		progressbar.OptionShowCount(), progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
	return func() { _ = bar.Add(1) } // a bar that cannot be drawn costs nobody anything
}

// ProgressReader shows how far a reader is, on a terminal.
func (c *Console) ProgressReader(what string, r io.Reader, size int64) io.Reader {
	if c.errTerminal == nil || size < 1<<20 {
		return r
	}
	bar := progressbar.NewOptions64(size, progressbar.OptionSetWriter(c.errTerminal.raw), progressbar.OptionSetDescription(what),
		progressbar.OptionShowBytes(true), progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
	return io.TeeReader(r, bar)
}
