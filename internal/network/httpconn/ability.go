package httpconn

import (
	"io"
	"net/http"
)

// This file has the optional methods of connections, handlers, bodies and responses. Their
// interfaces belong to packages net and net/http, so these methods are found by type assertion. A
// missing method would switch its feature off silently. So both sides name these types, and each
// implementer has the compiler check its methods with a blank variable.

// DepartureTeller is a response of package httpserver, whose requests have a context that never ends.
type DepartureTeller interface {
	// ClientLeft reports whether the client has closed its side of the connection.
	ClientLeft() bool
}

// WholeBody is a body that had been read before the handler was called, as by package httpserver.
type WholeBody interface{ Whole() string }

// DroppedBody stands for a body that package httpserver has discarded, because no memory became free for it.
// The handler refuses such a request.
type DroppedBody struct{}

// Read fails, so that no handler mistakes the body for an empty one.
func (DroppedBody) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// Close implements io.Closer.
func (DroppedBody) Close() error { return nil }

// FieldsWriter is an http.ResponseWriter that takes header fields as the lines that are sent, as
// those of package httpserver. That saves a map, and sorting it.
type FieldsWriter interface {
	// FieldBuffer returns an empty buffer to append the lines to.
	FieldBuffer() []byte
	// SetFields sets the fields of lines that are sorted by name.
	SetFields(lines []byte)
}

// HoldingWriter is an http.ResponseWriter whose whole response can wait without a goroutine, as
// those of package httpserver.
type HoldingWriter interface {
	http.ResponseWriter
	// MayWait reports whether the handler may wait for something. If not, it answers at once, or
	// calls Hold or Decline.
	MayWait() bool
	// OnlyWrites reports whether the connection is unlikely to need a goroutine for its next request.
	OnlyWrites() bool
	// Decline has the handler called again with the same request, and then it may wait.
	Decline()
	// Waker returns a function that has a held response written. Any goroutine may call it.
	Waker() (wake func())
	// Hold is called before anything is written, and the handler returns after it. The request
	// stays as it is. write is called after each wake, until it returns true: then it has written
	// the response.
	Hold(write func(http.ResponseWriter) (done bool))
	// WillWait is called by write before it does something that may take long.
	WillWait()
}

// NotingWriter is a response of package httpserver, whose connections serve one request at a time.
type NotingWriter interface {
	// Note returns a place that lasts as long as the connection.
	Note() *any
}

// ParkingWriter is an http.ResponseWriter whose response can wait without a goroutine, as those of
// package httpserver.
type ParkingWriter interface {
	http.ResponseWriter
	// Waker returns a function that makes a parked response call write again. Any goroutine may
	// call it.
	Waker() (wake func())
	// Park is called when the header is set, and before the handler returns. write is called at
	// once and after each wake, until it returns true: then the response is complete. end is called
	// once, when the response is complete or the client has gone.
	Park(write func(http.ResponseWriter) (done bool), end func())
	// ParkUnanswered is Park for a response whose head has to wait too. The call of write that
	// returns true sets the whole header, and writes the response. Earlier calls write nothing.
	ParkUnanswered(write func(http.ResponseWriter) (done bool), end func())
}

// YieldingWriter is a parked response that shares a worker with other responses. Package httpserver
// implements it.
type YieldingWriter interface {
	// Yields is called by the write function before each message, with the message's size. If it reports
	// true, other responses go first: write returns false at once, and is called again without a wake.
	Yields(size int) bool
}

// ChunkingWriter is an http.ResponseWriter that can make one chunk of several writes, as those of
// package httpserver. Each other write is a chunk of its own.
type ChunkingWriter interface{ BeginChunk(size int) }

// InstantHandler is a handler that can answer some GETs at once.
type InstantHandler interface {
	// Instant reports whether a GET is worth trying. MayWait is false then: the handler answers, or
	// calls Decline. It neither parks the response nor closes the connection.
	Instant(*http.Request) bool
}

// ClosedTeller is a connection that can be followed after it was hijacked.
type ClosedTeller interface{ Closed() bool }
