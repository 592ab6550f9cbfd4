package v3

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// The deletion has too many events to copy for each watcher. One more watcher has a key among the
// deleted keys that does not exist yet.
func TestACompactionAfterAWideDeletionEndsNoWatch(t *testing.T) {
	t.Parallel()
	need.Long(t)
	const keys, watchers, between = 3000, 100, "/d/00001505x"
	c := startCapped(t)
	must.Succeed(t, c.put(load{keys: keys, nameBytes: 12}))
	await := c.watchAll(watchers, 0)
	untouched := c.client.Watch(server.Context(t), between, clientCreated)
	<-untouched
	must.Return(t)(c.client.Do(server.Context(t), deleteAll))
	put, err := c.client.Put(server.Context(t), between, "")
	must.Succeed(t, err)
	must.Return(t)(c.client.Put(server.Context(t), "/other", ""))
	must.Return(t)(c.client.Compact(server.Context(t), put.Header.Revision+1))
	if r := <-untouched; len(r.Events) != 1 || r.Events[0].Type != clientv3.EventTypePut {
		t.Errorf("the watcher of another key has got %v and %v, want its put", r.Events, r.Err())
	}
	await(keys)
}

// Only a few streams at a time can pay for these events. The others must hold none while they wait.
func TestStreamsThatWaitForAWideRevisionHoldNoEvents(t *testing.T) {
	t.Parallel()
	need.Long(t)
	const streams = 30
	c := startInGroup(t)
	granted, err := c.client.Grant(server.Context(t), 3600)
	must.Succeed(t, err)
	c.fill(load{nameBytes: 12, lease: granted.ID})
	keys := int(c.count())
	latest, err := c.client.Get(server.Context(t), "/none")
	must.Succeed(t, err)
	// A busy machine can stall the client until it is disconnected. Without a revision, etcd's client
	// would then begin again with the last put.
	fromNext := clientv3.WithRev(latest.Header.Revision + 1)
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	var all sync.WaitGroup
	var served atomic.Bool
	defer all.Wait()
	defer cancel()
	for n := range streams {
		ownStream := metadata.AppendToOutgoingContext(ctx, "stream", fmt.Sprint(n))
		events := c.client.Watch(ownStream, "/d/", clientv3.WithPrefix(), clientv3.WithPrevKV(), fromNext, clientCreated)
		<-events
		all.Go(func() {
			r := <-events
			if status.Code(r.Err()) == codes.ResourceExhausted { // on a busy machine, its turn has not come in time
				return
			}
			served.Store(true)
			if len(r.Events) != keys {
				t.Errorf("a watcher has got %d events and %v, want %d", len(r.Events), r.Err(), keys)
			}
		})
	}
	must.Return(t)(c.client.Revoke(server.Context(t), granted.ID))
	all.Wait()
	if !served.Load() {
		t.Error("all watchers were refused")
	}
	if left := c.count(); left != 0 {
		t.Errorf("%d keys are left", left)
	}
}
