package transport

import (
	"context"
	"io"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Bytes returns how many bytes of messages went to a peer and came from it along presence
// connections. rafthttp counts its own streams.
func (t *Transport) Bytes(id uint64) (sent, received uint64) {
	m := t.meterOf(id)
	return m.sent.Load(), m.received.Load()
}

// meter counts the bytes of one peer.
type meter struct{ sent, received atomic.Uint64 }

// meterOf returns a peer's meter. That of a member which is no peer yet is read by nobody.
func (t *Transport) meterOf(id uint64) *meter {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if p := t.peers[id]; p != nil {
		return &p.meter
	}
	return new(meter)
}

// sendMetered sends a message along the presence connection, and counts it if there was room.
func (t *Transport) sendMetered(p *peer, m *raftpb.Message) bool {
	if !t.held.send(m) {
		return false
	}
	p.meter.sent.Add(uint64(proto.MarshalOptions{UseCachedSize: true}.Size(m)))
	return true
}

// meteredBody counts what is read of a presence connection.
type meteredBody struct {
	io.Reader
	from *meter
}

// Read implements io.Reader.
func (b meteredBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.from.received.Add(uint64(n))
	return n, err
}

// timed returns the context for a request that a peer answers at once. It reports the time from
// the request to the first byte of the answer, which leaves out connecting and TLS.
func (t *Transport) timed(ctx context.Context, id uint64) context.Context {
	var sent atomic.Int64 // net/http writes and reads on two goroutines
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { sent.Store(int64(time.Since(epoch))) },
		GotFirstResponseByte: func() {
			t.cfg.RoundTrip(id, time.Since(epoch)-time.Duration(sent.Load()))
		},
	})
}
