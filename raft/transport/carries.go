package transport

import (
	"context"
	"net"
	"net/http"
	"path"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"

	"pando/internal/network/socket"
)

// idleBytes is more than rafthttp's own heartbeats can leave unacknowledged on a stream.
const idleBytes = 1 << 10

// Carries reports whether entries for a peer wait in this process, in the kernel or on the network.
// It does not see the buffers of a proxy, nor messages that are sent without a stream.
func (t *Transport) Carries(to uint64) bool {
	if s := t.held.streamTo(to); s != nil {
		if underWay, _ := s.carries(s.entriesEnd.Load()); underWay {
			return true
		}
	}
	return t.streams.carries(to)
}

// carries ignores a connection that seems dead, because the presence connection may work.
func (s *streams) carries(to uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, of := range s.all {
		if of.peer == to && of.appends != nil && of.appends.Unacknowledged() > idleBytes && !of.appends.Stalled() {
			return true
		}
	}
	return false
}

type connKey struct{}

// ConnContext is for the http.Server of the peer port. Without it, Carries does not see the streams
// that etcd and new members read.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, below(c))
}

// appendsConn returns the connection of a request for rafthttp's stream of appends, or else nil.
func appendsConn(r *http.Request) *socket.Conn {
	if path.Dir(r.URL.Path) != rafthttp.RaftStreamPrefix+"/msgapp" {
		return nil
	}
	c, _ := r.Context().Value(connKey{}).(*socket.Conn)
	return c
}
