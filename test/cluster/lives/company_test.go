//go:build long

package lives

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/keys"
)

// pause waits, and reports whether ctx is still alive.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// loggedIn returns a context for a stream, with a token that a read has just tried.
func (c *client) loggedIn(ctx context.Context) (context.Context, error) {
	_, err := c.Range(ctx, &pb.RangeRequest{Key: []byte(dirV3), Serializable: true})
	if token := c.token.Load(); token != nil && *token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, *token)
	}
	return ctx, err
}

// watches keep copies of dirV2 and dirV3 by events alone. Each goes on at any member from where
// it was.
type watches struct {
	life            *life
	index, revision atomic.Int64 // of the last events

	mu     sync.Mutex
	copied directory
}

func newWatches(l *life) *watches {
	w := &watches{life: l, copied: directory{keys: [2]map[string]entry{{}, {}}}}
	w.revision.Store(1)
	return w
}

// followV2 waits for one event. The previous node in it shows whether one was left out.
func (w *watches) followV2(ctx context.Context, m *member) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	target := keys.Path(dirV2, "wait", "true", "recursive", "true", "waitIndex", fmt.Sprint(w.index.Load()+1))
	r, err := m.requestIn(ctx, w.life.model.rootPassword(v2), http.MethodGet, target, "")
	var e keys.Event
	if r == nil || json.Unmarshal(r.Body, &e) != nil {
		return nil
	}
	const cleared = 401
	if e.ErrorCode == cleared { // other keys have filled the history; check finds any that it missed here
		var oldest int64
		_, err := fmt.Sscanf(e.Cause, "the requested history has been cleared [%d/", &oldest)
		w.index.Store(oldest - 1)
		return err
	}
	if err != nil || e.Node == nil {
		return nil
	}
	var previous int64
	if e.PrevNode != nil {
		previous = int64(e.PrevNode.ModifiedIndex)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if had := w.copied.keys[v2][e.Node.Key]; had.version != previous {
		return fmt.Errorf("the v2 watch has a gap: after %v comes %s", had, r.Body)
	}
	w.copied.set(v2, e.Node.Key, entryOfV2(e.Node))
	w.index.Store(int64(e.Node.ModifiedIndex))
	return nil
}

// followV3 watches all keys until the stream ends, so it has to see every revision.
func (w *watches) followV3(ctx context.Context, m *member) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ctx, err := m.loggedIn(ctx)
	if err != nil {
		return nil
	}
	stream, err := m.Watch(ctx)
	all := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: w.revision.Load() + 1}
	if err != nil || stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: all}}) != nil {
		return nil
	}
	for {
		r, err := stream.Recv()
		if r.GetCompactRevision() != 0 {
			return fmt.Errorf("the v3 watch after revision %d was ended: %v", w.revision.Load(), r)
		}
		if err != nil || r.Canceled {
			return nil
		}
		if err := w.receive(r); err != nil {
			return err
		}
	}
}

func (w *watches) receive(r *pb.WatchResponse) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, e := range r.Events {
		last, kv := w.revision.Load(), e.Kv
		if kv.ModRevision != last+1 && (i == 0 || kv.ModRevision != last) {
			return fmt.Errorf("the v3 watch has a gap: after revision %d comes %v", last, e)
		}
		w.revision.Store(kv.ModRevision)
		if strings.HasPrefix(string(kv.Key), dirV3) {
			w.copied.set(v3, string(kv.Key), entryOfV3(kv))
		}
	}
	return nil
}

// awaitWatches waits until the copies are what the writers have made. No writer may run.
func (l *life) awaitWatches() {
	w := l.company.watches
	l.company.start(l, w.followV2, w.followV3)
	defer l.company.stop()
	for a, path := range map[api]string{v2: dirV2, v3: dirV3} {
		l.await(fmt.Sprint("the copy of the ", a, " watch"), func() error {
			w.mu.Lock()
			defer w.mu.Unlock()
			return l.model.dirs[path].compare(a, w.copied.keys[a])
		})
	}
}

// awaitWatchAt comes before a compaction, which may rightly end a watch that is behind.
func (l *life) awaitWatchAt(revision int64) {
	if l.stage.program != beside {
		return
	}
	l.await("the v3 watch", func() error {
		if at := l.company.watches.revision.Load(); at < revision {
			return fmt.Errorf("it is at revision %d, not %d", at, revision)
		}
		return nil
	})
}

const (
	keptLease = 999
	keptTTL   = 15 * time.Second
)

// keeper renews a short lease. On a slow machine the lease may end, but never within its TTL after a
// renewal was sent that a member then confirmed.
type keeper struct {
	life  *life
	until time.Time // zero if there is no lease
}

func (k *keeper) renew(ctx context.Context, m *member) error {
	if !pause(ctx, 10*pace) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	sent := time.Now()
	if k.until.IsZero() {
		_, err := m.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: keptLease, TTL: int64(keptTTL.Seconds())})
		if err == nil {
			k.until = sent.Add(keptTTL)
		}
		return nil
	}
	r, err := m.keepAlive(ctx, keptLease)
	switch {
	case err != nil:
	case r.TTL > 0:
		k.until = sent.Add(keptTTL)
	case time.Now().Before(k.until):
		return fmt.Errorf("the lease is said to have ended %v early", time.Until(k.until))
	default:
		k.until = time.Time{}
	}
	return nil
}

func (c *client) keepAlive(ctx context.Context, lease int64) (*pb.LeaseKeepAliveResponse, error) {
	ctx, err := c.loggedIn(ctx)
	if err != nil {
		return nil, err
	}
	stream, err := c.LeaseKeepAlive(ctx)
	if err == nil {
		err = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease})
	}
	if err != nil {
		return nil, err
	}
	return stream.Recv()
}
