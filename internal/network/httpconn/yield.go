package httpconn

// YieldingWriter is a parked response that shares a worker with other responses. Package httpserver
// implements it.
type YieldingWriter interface {
	// Yields is called by the write function before each message, with the message's size. If it reports
	// true, other responses go first: write returns false at once, and is called again without a wake.
	Yields(size int) bool
}
