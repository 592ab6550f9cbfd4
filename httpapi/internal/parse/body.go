package parse

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/internal/security/budget"
	"pando/store"
)

const (
	// causeTooLarge is the cause of error 210 for a body that is too long.
	causeTooLarge = "http: POST too large"
	// maxDiscard is how much of a refused body is read.
	maxDiscard = 10 << 20
)

// shortBody is the longest body that gets all its memory when its first chunk has arrived.
const shortBody = 4 * wire.ChunkSize

var chunks = sync.Pool{New: func() any { return new([wire.ChunkSize]byte) }}

// body accounts for the memory that the body of a request takes. It has to be released before the
// response is written, because the client may take long to read that.
type body struct {
	reserved int64
	budget   *wire.Allowance // of all bodies, within the shared one
	shared   *budget.Budget
	hold     *budget.Hold // nil until the body takes memory
	endTurn  func()       // nil unless the body has a turn
	// The request, from read on.
	w http.ResponseWriter
	r *http.Request
}

// Reserve reserves n more bytes. It asks for a retry only if the body would fit without other requests.
func (b *body) Reserve(n int64) error {
	if b.reserved+n > b.budget.Limit {
		return invalidForm(fmt.Sprintf("%s: the request needs more than the %d bytes that this server has for request bodies, "+
			"which a low memory limit reduces (--memory-limit)", causeTooLarge, b.budget.Limit))
	}
	if !b.budget.Take(n) {
		return tooMany()
	}
	if b.hold == nil {
		b.hold = &budget.Hold{Account: b.shared.Account(b.r.Context())}
	}
	if b.hold.Take(n) != nil {
		b.budget.Give(n)
		return wire.OverBudget(b.w, budget.ErrMemory, wire.CauseTooMany)
	}
	b.reserved += n
	return nil
}

// awaitTurn waits until there is memory for the copies of a long body.
func (b *body) awaitTurn() error {
	if b.reserved == 0 {
		return nil
	}
	b.endTurn = b.budget.AwaitTurn(b.w, b.r, b.reserved)
	if b.endTurn == nil {
		return tooMany()
	}
	return nil
}

// Release gives back all reserved memory, and returns its size. It may be called again.
func (b *body) Release() (size int64) {
	if b.endTurn != nil {
		b.endTurn()
		b.endTurn = nil
	}
	size = b.reserved
	b.giveBack(size)
	return size
}

// giveBack returns a part of the memory to the budget.
func (b *body) giveBack(n int64) {
	if n > 0 {
		b.reserved -= n
		b.budget.Give(n)
		b.hold.Give(n)
	}
}

// AwaitsBody reports whether the client of a request may still have to send its body.
func AwaitsBody(r *http.Request) bool {
	_, whole := r.Body.(httpconn.WholeBody)
	return r.ContentLength != 0 && !whole
}

// read returns the whole body of a request. It takes memory for what has arrived, not for what was
// announced beyond shortBody. A body that breaks off is an error. A client that is too slow loses
// its connection: read panics.
func (b *body) read(w http.ResponseWriter, r *http.Request, max int64) (string, error) {
	b.w, b.r = w, r
	if r.ContentLength == 0 {
		return "", nil
	}
	if whole, ok := r.Body.(httpconn.WholeBody); ok && r.ContentLength <= max {
		return whole.Whole(), nil
	}
	text, err := b.receive(max)
	if wire.FailureOf(err) != nil { // most clients read the answer only when they have sent all
		b.Release()
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Second))
		_, _ = io.CopyN(io.Discard, r.Body, maxDiscard)
	}
	return text, err
}

// receive is read for a body that has yet to arrive.
func (b *body) receive(max int64) (string, error) {
	r, chunk := b.r, chunks.Get().(*[wire.ChunkSize]byte)
	defer chunks.Put(chunk)
	sent := bodyReader{w: b.w, body: r.Body, chunk: chunk[:]}
	if r.ContentLength > max {
		if len(r.Header["Expect"]) == 0 { // who asks first need not send it
			_ = sent.discard() // the answer is the same however that ends
		}
		return "", tooLarge()
	}
	if r.ContentLength > 0 {
		max = r.ContentLength
	}
	return b.collect(func() ([]byte, error) {
		if b.hold != nil {
			b.hold.Account.Moved(wire.ChunkSize)
			b.hold.Account.Await(budget.Everything)
			defer b.hold.Account.Await(-budget.Everything)
		}
		return sent.next()
	}, max)
}

// collect returns all that next gives until io.EOF, up to max bytes. Text longer than a chunk takes
// memory from the budget.
func (b *body) collect(next func() ([]byte, error), max int64) (string, error) {
	chunk, err := next()
	if err == io.EOF && int64(len(chunk)) <= max {
		return string(chunk), nil
	}
	var text strings.Builder
	for {
		if int64(text.Len()+len(chunk)) > max {
			return "", tooLarge()
		}
		if text.Len()+len(chunk) > text.Cap() {
			room := min(int64(2*text.Cap()+len(chunk)), max)
			if max <= shortBody {
				room = max
			}
			if err := b.Reserve(room - int64(text.Cap())); err != nil {
				return "", err
			}
			before := text.String()
			text.Reset() // Grow would take twice as much, also where less is to come
			text.Grow(int(room))
			text.WriteString(before)
		}
		text.Write(chunk)
		if err == io.EOF {
			return text.String(), nil
		}
		if err != nil {
			return "", invalidForm(err.Error())
		}
		chunk, err = next()
	}
}

// unpack returns all that r reads from a body in memory. Errors begin with what.
func (b *body) unpack(r io.Reader, what string, max int64) (string, error) {
	chunk := chunks.Get().(*[wire.ChunkSize]byte)
	defer chunks.Put(chunk)
	return b.collect(func() ([]byte, error) {
		piece, err := fill(r, chunk[:])
		if err != nil && err != io.EOF {
			err = fmt.Errorf("%s: %w", what, err)
		}
		return piece, err
	}, max)
}

// StartReadDeadline gives the client httpconn.PaceTimeout for the next piece of its body. It is called for
// every request with a body, even if nobody reads that: net/http reads the rest of a body before it
// answers, and would wait for ever. The deadline is not cleared if a body is given up; the next
// request gets its own.
func StartReadDeadline(w http.ResponseWriter) {
	// The error is ignored, because only connections support deadlines.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(httpconn.PaceTimeout))
}

// clearReadDeadline is called when the body has been read. From then on the client may be silent
// for as long as it likes.
func clearReadDeadline(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
}

// bodyReader reads a body chunk by chunk, each with a deadline. The caller has started the first
// one.
type bodyReader struct {
	w     http.ResponseWriter
	body  io.Reader
	chunk []byte
}

// next fills the chunk. The last bytes come with io.EOF.
func (b *bodyReader) next() (chunk []byte, err error) {
	chunk, err = fill(b.body, b.chunk)
	switch err {
	case nil:
		StartReadDeadline(b.w)
	case io.EOF:
		clearReadDeadline(b.w)
	default:
		AbortIfTimedOut(err)
	}
	return chunk, err
}

// fill reads until the chunk is full or r returns an error, which may be io.EOF.
func fill(r io.Reader, chunk []byte) (filled []byte, err error) {
	n := 0
	for n < len(chunk) && err == nil {
		var m int
		m, err = r.Read(chunk[n:])
		n += m
	}
	return chunk[:n], err
}

// discard reads and drops up to maxDiscard bytes of a body that is refused: the client reads the
// answer only when it has sent its request. It returns nil if that was the whole body.
func (b *bodyReader) discard() error {
	for taken := 0; taken <= maxDiscard; {
		chunk, err := b.next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return invalidForm(err.Error())
		}
		taken += len(chunk)
	}
	return tooLarge()
}

// ErrTooLong is the error of WholeBody for a long body.
var ErrTooLong = errors.New(causeTooLarge)

// WholeBody returns a body of up to max bytes, or ErrTooLong. No budget counts its memory, so if max is
// more than a chunk, the route's cost has to admit few requests at a time.
func WholeBody(w http.ResponseWriter, r *http.Request, max int) (text []byte, err error) {
	chunk := chunks.Get().(*[wire.ChunkSize]byte)
	defer chunks.Put(chunk)
	b := bodyReader{w: w, body: r.Body, chunk: chunk[:]}
	StartReadDeadline(w) // the request may have waited for its turn
	for err == nil {
		var piece []byte
		piece, err = b.next()
		if len(text)+len(piece) > max {
			_ = b.discard() // the answer is the same however that ends
			return nil, ErrTooLong
		}
		text = append(text, piece...)
	}
	if err != io.EOF {
		return nil, err
	}
	return text, nil
}

// DiscardBody reads and drops the body of a watch: net/http notices only then that a client has
// gone away.
func DiscardBody(w http.ResponseWriter, r *http.Request) error {
	if r.ContentLength == 0 {
		return nil
	}
	chunk := chunks.Get().(*[wire.ChunkSize]byte)
	defer chunks.Put(chunk)
	b := bodyReader{w: w, body: r.Body, chunk: chunk[:]}
	return b.discard()
}

func tooMany() error {
	return &wire.Failure{Status: http.StatusServiceUnavailable, Cause: wire.CauseTooMany}
}

func tooLarge() error { return invalidForm(causeTooLarge) }

func invalidForm(cause string) error { return store.NewError(store.CodeInvalidForm, cause, 0) }

// AbortIfTimedOut closes the connection of a client that sent nothing for too long. An answer would
// come too late: the client could take it for that of its next request.
func AbortIfTimedOut(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		panic(http.ErrAbortHandler)
	}
}
