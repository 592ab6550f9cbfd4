package socket

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"
)

const (
	// tlsPiece is how many bytes are encrypted at a time.
	tlsPiece = 32 << 10
	// maxUnsent bounds the records that wait for room in the socket. A piece is far less, but TLS
	// also answers some records by itself while it reads.
	maxUnsent = 4 * tlsPiece
)

var errUnsent = errors.New("socket: the client sends, and reads nothing")

// Wire is the connection below TLS. It is an ordinary one until Secure is called.
type Wire struct {
	net.Conn
	raw syscall.RawConn

	secured bool
	// These belong to the goroutine that reads.
	noWait  bool // Secured.ReadNow is reading
	drained bool // and has found the end of what has come

	mu       sync.Mutex
	unsent   []byte
	flushing bool
	failed   error
}

// NewWire returns nil for a connection without a descriptor.
func NewWire(c net.Conn) *Wire {
	described, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := described.SyscallConn()
	if err != nil {
		return nil
	}
	return &Wire{Conn: Direct(c), raw: raw}
}

// Read implements net.Conn. TLS does not remember EAGAIN, because that error is temporary.
func (w *Wire) Read(p []byte) (int, error) {
	switch {
	case !w.noWait || len(p) == 0:
		return w.Conn.Read(p)
	case w.drained:
		return 0, syscall.EAGAIN
	}
	n, err := ReadNow(w.raw, p)
	if w.drained = n < len(p); n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

// Write implements net.Conn. After Secure it never waits: TLS cannot go on after a partial write, so
// what does not fit into the socket is kept for flush.
func (w *Wire) Write(p []byte) (int, error) {
	if !w.secured {
		return w.Conn.Write(p)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	switch {
	case w.failed != nil:
	case len(w.unsent) > maxUnsent:
		w.failed = errUnsent
	case len(w.unsent) == 0 && !w.flushing && len(p) > 0:
		var err error
		if n, err = WriteNow(w.raw, p); err != nil && err != syscall.EAGAIN {
			w.failed = &net.OpError{Op: "write", Err: err}
		}
	}
	if w.failed != nil {
		return 0, w.failed
	}
	w.unsent = append(w.unsent, p[n:]...)
	return len(p), nil
}

// flush waits until all has been written. One goroutine at a time calls it.
func (w *Wire) flush() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.unsent) > 0 && w.failed == nil {
		p := w.unsent
		w.unsent, w.flushing = nil, true
		w.mu.Unlock()
		_, err := w.Conn.Write(p)
		w.mu.Lock()
		if w.flushing = false; err != nil {
			w.failed = err
		}
	}
	return w.failed
}

func (w *Wire) flushed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.unsent) == 0
}

// Secured is a TLS connection that can also be read and written without waiting. Its Close never
// waits for the other side. One goroutine at a time may read, and one may write.
type Secured struct {
	*tls.Conn
	wire *Wire
}

// Secure is called when the handshake of the connection above w is complete. From then on only the
// result may be read and written.
func (w *Wire) Secure(c *tls.Conn) *Secured {
	w.secured = true
	return &Secured{c, w}
}

// SyscallConn implements syscall.Conn. The descriptor is for polling.
func (s *Secured) SyscallConn() (syscall.RawConn, error) { return s.wire.raw, nil }

// LimitUnsent is Conn.LimitUnsent. It has no effect on a Unix socket.
func (s *Secured) LimitUnsent(n int) {
	if tcp, ok := s.wire.Conn.(*Conn); ok {
		tcp.LimitUnsent(n)
	}
}

// ReadNow is the function of that name. more says that it has to be called again, although no poll
// will report anything: TLS may hold bytes, or the end.
func (s *Secured) ReadNow(p []byte) (n int, more bool, err error) {
	s.wire.noWait, s.wire.drained = true, false
	defer func() { s.wire.noWait = false }()
	for n < len(p) && err == nil {
		var read int
		read, err = s.Conn.Read(p[n:])
		n += read
	}
	switch {
	case n > 0:
		return n, !errors.Is(err, syscall.EAGAIN), nil
	case err == io.EOF:
		return 0, false, nil
	}
	return 0, false, err
}

// WriteNow takes as much as it can without waiting. Unless all has been sent, Write has to be called
// with the rest, even if that is empty.
func (s *Secured) WriteNow(p []byte) (n int, sent bool, err error) {
	for piece := range slices.Chunk(p, tlsPiece) {
		if _, err := s.Conn.Write(piece); err != nil {
			return n, false, err
		}
		if n += len(piece); !s.wire.flushed() {
			return n, false, nil
		}
	}
	return n, true, nil
}

// Write implements net.Conn.
func (s *Secured) Write(p []byte) (written int, err error) {
	for {
		if err := s.wire.flush(); err != nil || written == len(p) {
			return written, err
		}
		n, _, err := s.WriteNow(p[written:])
		if written += n; err != nil {
			return written, err
		}
	}
}
