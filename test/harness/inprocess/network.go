package inprocess

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pando/internal/network/peer"
)

// Network is one member's peer.Network, in memory.
type Network struct {
	all     *sync.Map // the *Member of each ID that runs
	answers map[string]peer.Answer
}

// Handle adds or replaces a route.
func (n *Network) Handle(path string, answer peer.Answer) { n.answers[path] = answer }

// Route returns what answers at a path, or nil.
func (n *Network) Route(path string) peer.Answer { return n.answers[path] }

// Ask calls the other member's route in the caller's goroutine.
func (n *Network) Ask(ctx context.Context, to uint64, path string, _ peer.Reuse, question []byte) (int, []byte, error) {
	other, runs := n.all.Load(to)
	if !runs {
		return 0, nil, errors.New("the member does not run")
	}
	route := other.(*Member).Peers.Route(path)
	if route == nil {
		return http.StatusNotFound, nil, nil
	}
	status, answer := route(ctx, question)
	return status, answer, nil
}

// outbox has a member's raft messages. It is never closed.
type outbox chan *raftpb.Message

// Carries implements raft.Transport.
func (outbox) Carries(uint64) bool { return false }

// Send implements raft.Transport. A full outbox loses messages.
func (o outbox) Send(ms []*raftpb.Message) {
	for _, m := range ms {
		select {
		case o <- proto.CloneOf(m):
		default:
		}
	}
}

func (o outbox) deliver(ctx context.Context, all *sync.Map) {
	for {
		select {
		case m := <-o:
			if to, runs := all.Load(m.GetTo()); runs {
				_ = to.(*Member).Process(ctx, m) // raft sends it again
			}
		case <-ctx.Done():
			return
		}
	}
}

// Hosts are HTTP servers in memory, by host and port.
type Hosts map[string]http.Handler

// Client reaches these hosts and no others.
func (h Hosts) Client() peer.Client { return peer.Client{HTTP: &http.Client{Transport: h}} }

// RoundTrip implements http.RoundTripper.
func (h Hosts) RoundTrip(r *http.Request) (*http.Response, error) {
	if h[r.URL.Host] == nil {
		return nil, errors.New("no such host")
	}
	w := httptest.NewRecorder()
	h[r.URL.Host].ServeHTTP(w, r)
	resp := w.Result()
	resp.Request = r
	return resp, nil
}
