package transport

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	maxMessage        = 64 << 20  // bytes of a message
	maxMemorySnapshot = 512 << 20 // bytes of a MsgSnap from etcd, which comes as one message
	maxMessages       = 16        // messages whose bodies are being read
	stallTimeout      = 30 * time.Second
)

// body reads a request's body for as long as it makes progress and its context lasts.
type body struct {
	ctx     context.Context // ends with the request or the transport, or by cancel
	cancel  context.CancelFunc
	r       io.Reader
	conn    *http.ResponseController
	waiting atomic.Pointer[time.Time] // since when a Read waits; nil if none does
}

// newBody returns the body of a request. The caller calls done before it returns.
func (t *Transport) newBody(w http.ResponseWriter, r *http.Request) (b *body, done func()) {
	b = &body{r: r.Body, conn: http.NewResponseController(w)}
	b.ctx, b.cancel = t.whileRunning(r.Context())
	unregister := context.AfterFunc(b.ctx, func() { _ = b.conn.SetReadDeadline(time.Unix(1, 0)) })
	return b, func() {
		unregister()
		b.cancel()
	}
}

func (b *body) Read(p []byte) (int, error) {
	now := time.Now()
	b.waiting.Store(&now)
	defer b.waiting.Store(nil)
	// A writer that has no deadlines is one of a test's; then only the peer's end ends the read.
	_ = b.conn.SetReadDeadline(now.Add(stallTimeout))
	if err := b.ctx.Err(); err != nil {
		_ = b.conn.SetReadDeadline(now) // or net/http would wait for the rest
		return 0, err
	}
	n, err := b.r.Read(p)
	if err == io.EOF { // installing a snapshot may take longer
		_ = b.conn.SetReadDeadline(time.Time{})
	}
	return n, err
}

// stalledFor returns how long the sender has kept a Read waiting.
func (b *body) stalledFor() time.Duration {
	if since := b.waiting.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}
