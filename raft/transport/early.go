package transport

import (
	"context"
	"net/http"
	"time"
)

const (
	// earlyPatience is below the time for which rafthttp waits for an answer.
	earlyPatience = 2 * time.Second
	earlyPause    = 25 * time.Millisecond
)

// holdingEarly holds up the stream of a certified member that is no peer here yet, until it is one.
// Refused, it would dial again ten times a second, and when many members join at once those
// handshakes take the processors that they need to catch up.
func (t *Transport) holdingEarly(streams http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, refused := senderOfStream(r)
		certified := r.TLS != nil && len(r.TLS.VerifiedChains) > 0
		if refused == nil && certified && r.Header.Get("X-Etcd-Cluster-ID") == hex(t.cfg.ClusterID) {
			t.awaitPeer(r.Context(), from)
		}
		streams.ServeHTTP(w, r)
	})
}

func (t *Transport) awaitPeer(ctx context.Context, id uint64) {
	ctx, cancel := context.WithTimeout(ctx, earlyPatience)
	defer cancel()
	for t.urlsOf(id) == nil && !t.cfg.Handler.Removed(id) {
		select {
		case <-time.After(earlyPause):
		case <-ctx.Done():
			return
		case <-t.ctx.Done():
			return
		}
	}
}
