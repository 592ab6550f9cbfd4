package grpcserver

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"

	"google.golang.org/grpc/codes"

	"pando/internal/security/budget"
	"pando/internal/wait"
)

// ServeHTTP answers a call that net/http has read, and charges it to the account of its context.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	account := s.options.Budget.Account(r.Context())
	if err := account.OpenStream(); err != nil {
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", strconv.Itoa(int(codes.ResourceExhausted)))
		w.Header().Set("Grpc-Message", err.Error())
		return
	}
	defer account.CloseStream()
	b := &body{from: r.Body, account: account, maxBytes: s.options.MessageBytes, next: make(chan struct{}, 1)}
	defer b.end() // gRPC has stopped reading by then
	b.allowNext()
	r = r.WithContext(context.WithValue(r.Context(), bodyKey{}, b))
	r.Body = b
	s.inner.ServeHTTP(progressWriter{w, account}, r)
	if b.missing > int64(b.maxBytes) {
		s.options.Oversized(r.RemoteAddr, b.missing)
	}
}

type bodyKey struct{}

// body hands gRPC one message at a time, in full buffers. gRPC would read ahead
// whether or not the handler asks for a message, and take 16 KiB for each read however short.
type body struct {
	arrival
	from     io.ReadCloser
	account  *budget.Account
	maxBytes int           // of a message
	next     chan struct{} // holds a token while another message may be read; never closed
	closed   atomic.Bool
}

func (b *body) allowNext() {
	wait.Signal(b.next)
}

// Read implements io.Reader for buffers that are longer than a prefix.
func (b *body) Read(p []byte) (n int, err error) {
	if b.missing == 0 {
		if _, err := io.ReadFull(b.from, b.prefix[:]); err != nil {
			return 0, err
		}
		if <-b.next; b.closed.Load() {
			return 0, io.EOF
		}
		if !b.begin(b.account, b.maxBytes) {
			return copy(p, refusedMessage[:]), io.EOF
		}
		if n = copy(p, b.prefix[:]); b.missing > int64(b.maxBytes) {
			return n, io.EOF
		}
	}
	room := int(min(int64(len(p)-n), b.missing))
	more, err := io.ReadFull(b.from, p[n:n+room])
	b.advance(more)
	return n + more, err
}

// Close implements io.Closer. It interrupts a Read.
func (b *body) Close() error {
	b.closed.Store(true)
	b.allowNext()
	return b.from.Close()
}

// writePiece is how many bytes are written between two reports of progress.
const writePiece = 64 << 10

// progressWriter tells an account how much its client reads.
type progressWriter struct {
	http.ResponseWriter
	account *budget.Account
}

// Write implements http.ResponseWriter.
func (w progressWriter) Write(p []byte) (written int, err error) {
	for piece := range slices.Chunk(p, writePiece) {
		n, err := w.ResponseWriter.Write(piece)
		w.account.Moved(n)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// Flush implements http.Flusher. The next write reports its error.
func (w progressWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

// Unwrap is for http.ResponseController.
func (w progressWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
