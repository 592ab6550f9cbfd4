package v3

import (
	"context"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"pando/internal/wait"
)

// Drain sends clients to other members. It ends the calls that could wait for ever, and waits for
// the answers of the others until ctx ends. Calls through net/http are served until Close.
func (s *Server) Drain(ctx context.Context) {
	s.stopping.Do(s.beginStop)
	s.rpc.Drain(ctx)
	wait.For(ctx, s.sockets.gone)
}

// Close ends all requests and waits for them.
func (s *Server) Close() {
	s.stopping.Do(s.beginStop)
	s.sockets.cut()
	s.rpc.Stop()
	s.wg.Wait()
}

// beginStop also ends the expiry of leases, which their holders can no longer renew here.
func (s *Server) beginStop() {
	s.cancel()
	// Locks and campaigns stop waiting. They keep their keys, and so their places in the queue.
	_ = s.client.Close()
	s.wg.Go(s.sockets.await)
}

// unlessStopped replaces the error of a lock or an election that beginStop has interrupted.
func (c *core) unlessStopped(method string, err error) error {
	if err != nil && c.life.Err() != nil && !strings.HasPrefix(method, ownServices) {
		return errStopped
	}
	return err
}

// stopStream ends a stream when a stop begins, unless it comes to an end by itself.
func (c *core) stopStream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, method grpc.StreamHandler) error {
	switch info.FullMethod {
	case pb.KV_RangeStream_FullMethodName, pb.Maintenance_Snapshot_FullMethodName:
		return method(server, stream)
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	if err := method(server, streamWith{stream, ctx}); c.life.Err() == nil {
		return err
	}
	return errStopped
}

// openSockets lets a stop wait for WebSockets, which net/http does not do.
type openSockets struct {
	sync.RWMutex                 // each socket holds a read lock
	gone         chan struct{}   // closed by await
	life         context.Context // ends at Close
	cut          context.CancelFunc
}

func newOpenSockets() *openSockets {
	life, cut := context.WithCancel(context.Background())
	return &openSockets{gone: make(chan struct{}), life: life, cut: cut}
}

// await refuses new sockets for good, and returns when the open ones have ended.
func (o *openSockets) await() {
	o.Lock()
	close(o.gone)
}
