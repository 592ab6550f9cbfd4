package ctl

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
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

// verbatim has print write its bytes as they are, also to a terminal.
func (s *session) verbatim(print func()) {
	if t := s.terminal; t != nil {
		_ = s.out.Flush() // a terminal that has gone fails the next write, too
		s.out.Reset(t.raw)
		s.terminal = nil
		defer func() {
			_ = s.out.Flush()
			s.out.Reset(t)
			s.terminal = t
		}()
	}
	print()
}

// inLine keeps a name or a value from beginning a line of its own on a terminal.
func (s *session) inLine(text string) string {
	if s.terminal != nil {
		return strings.ReplaceAll(text, "\n", `\n`)
	}
	return text
}

// redactor is standard error. It hides the passwords of URLs, and takes each write for a whole message.
type redactor struct{ to io.Writer }

// Write implements io.Writer.
func (r redactor) Write(p []byte) (int, error) {
	_, err := r.to.Write(regexp.MustCompile(`(://[^:/\s]*):[^/\s]*@`).ReplaceAll(p, []byte("$1:xxxxx@")))
	return len(p), err
}
