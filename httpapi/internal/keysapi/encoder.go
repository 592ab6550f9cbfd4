package keysapi

import (
	"net/http"
	"strconv"
	"sync"
	"time"

	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/internal/wait"
	"pando/store/jsonstring"
)

// encoder writes a JSON answer. It sends a long one piece by piece, so that a listing of a million
// keys takes no more memory than a short one, and a short one with a single write. One goroutine
// uses it. It keeps the first error of the connection, and drops what is written after that.
type encoder struct {
	buf      []byte
	out      http.ResponseWriter
	pace     *http.ResponseController // nil until a piece has been sent
	schedule httpconn.Pace
	top      string // the key that was asked for
	// path is the escaped key of the directory that is being listed.
	path []byte
	// exactPath is that key as it is stored. It is kept only if exact is set.
	exactPath []byte
	now       time.Time
	// mapped is set for a listing of the root of /v2/self.
	mapped standIns
	// tag is that of the next directory, if it shows one.
	tag string
	// head is set for a HEAD: the answer has a length and no body.
	head bool
	// line is set for an event of a watch: the answer has begun long ago, and nothing is timed.
	line bool
	// exact is set for who wants values byte for byte.
	exact  bool
	status int
	sent   int64
	work   wait.Pacer
	err    error
}

// keptMemory is the most memory that an encoder keeps between two answers. Long names can take
// more.
const keptMemory = 4 * wire.ChunkSize

var encoders = sync.Pool{New: func() any { return &encoder{buf: make([]byte, 0, 1<<10)} }}

// newEncoder returns an encoder for an answer to w. The caller frees it after end.
func newEncoder(w http.ResponseWriter) *encoder {
	e := encoders.Get().(*encoder)
	e.out, e.status = w, http.StatusOK
	return e
}

func (e *encoder) free() {
	buf, path := e.buf[:0], e.path[:0]
	if cap(buf)+cap(path) > keptMemory {
		buf, path = nil, nil
	}
	*e = encoder{buf: buf, path: path}
	encoders.Put(e)
}

// spill sends the buffer if it is full. Without a client everything stays in it.
func (e *encoder) spill() {
	if len(e.buf) >= wire.ChunkSize && e.out != nil {
		e.flush()
	}
}

// flush sends the buffer before the answer is complete. The client has to keep reading, because a
// listing keeps an old state of the whole tree in memory until its last byte has been sent.
func (e *encoder) flush() {
	if e.pace == nil && !e.head && !e.line {
		e.pace = http.NewResponseController(e.out)
		e.out.WriteHeader(e.status)
	}
	piece := len(e.buf)
	e.send()
	e.work.Worked(piece)
}

func (e *encoder) send() {
	e.sent += int64(len(e.buf))
	if e.err == nil && !e.head {
		if e.pace != nil {
			// The error is ignored, because only connections support deadlines.
			_ = e.pace.SetWriteDeadline(e.schedule.Next(len(e.buf), httpconn.PaceTimeout))
		}
		_, e.err = e.out.Write(e.buf)
	}
	e.buf = e.buf[:0]
}

// end sends the rest. If the answer could not be sent, it closes the connection: the answer must
// not look complete.
func (e *encoder) end() {
	switch {
	case e.head:
		e.send()
		e.out.Header()["Content-Length"] = []string{strconv.FormatInt(e.sent, 10)}
		e.out.WriteHeader(e.status)
	case e.pace == nil:
		e.out.WriteHeader(e.status)
		e.send()
	default:
		e.send()
		_ = e.pace.SetWriteDeadline(time.Time{})
	}
	if e.err != nil {
		panic(http.ErrAbortHandler)
	}
}

func (e *encoder) raw(s string) { e.buf = append(e.buf, s...) }

// string appends the inside of a JSON string of any length.
func (e *encoder) string(s string) {
	const piece = wire.ChunkSize / jsonstring.MaxEscape
	for len(s) > piece {
		n := jsonstring.Cut(s, piece)
		e.buf = jsonstring.Append(e.buf, s[:n])
		s = s[n:]
		e.spill()
	}
	e.buf = jsonstring.Append(e.buf, s)
	e.spill()
}

func (e *encoder) uint(n uint64) { e.buf = strconv.AppendUint(e.buf, n, 10) }
