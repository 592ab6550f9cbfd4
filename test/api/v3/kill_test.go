package v3

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// value is what a v3 client sees of a key.
type value struct {
	text                     string
	created, modified, count int64
	lease                    clientv3.LeaseID
}

// state is what both APIs have to show.
type state struct {
	revision int64
	v3       map[string]value
	v2       map[string]string
}

func (s state) clone() state { return state{s.revision, maps.Clone(s.v3), maps.Clone(s.v2)} }

func (s state) equal(o state) bool {
	return s.revision == o.revision && maps.Equal(s.v3, o.v3) && maps.Equal(s.v2, o.v2)
}

// put is what a put does to the state.
func (s *state) put(key, text string, lease clientv3.LeaseID) {
	was := s.v3[key]
	if was.count == 0 {
		was.created = s.revision
	}
	s.v3[key] = value{text, was.created, s.revision, was.count + 1, lease}
}

// step is one write: what it should make of the state, and how to do it.
type step struct {
	after state
	do    func(context.Context) error
}

// writer makes random writes on both APIs.
type writer struct {
	*rand.Rand
	client *clientv3.Client
	v2     string // URL of the keys
	lease  clientv3.LeaseID
	v2Only bool
	n      int
}

func (w *writer) next(s state) step {
	after := s.clone()
	key, text := fmt.Sprintf("k%d", w.IntN(20)), fmt.Sprint(w.n)
	w.n++
	kind := w.IntN(10)
	if w.v2Only || kind < 3 {
		after.v2[key] = text
		return step{after, func(context.Context) error {
			_, err := server.FetchOK(http.DefaultClient, http.MethodPut, w.v2+key, "value="+text, "Content-Type", server.FormType)
			return err
		}}
	}
	after.revision++
	switch {
	case kind < 6:
		after.put(key, text, 0)
		return step{after, func(ctx context.Context) error { _, err := w.client.Put(ctx, key, text); return err }}
	case kind < 7:
		after.put(key, text, w.lease)
		return step{after, func(ctx context.Context) error {
			_, err := w.client.Put(ctx, key, text, clientv3.WithLease(w.lease))
			return err
		}}
	case kind < 8 && s.v3[key].count > 0:
		delete(after.v3, key)
		return step{after, func(ctx context.Context) error { _, err := w.client.Delete(ctx, key); return err }}
	}
	other := "other" + key // one revision for two keys, and a comparison that holds once
	after.put(key, text, 0)
	after.put(other, text, 0)
	return step{after, func(ctx context.Context) error {
		r, err := w.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", s.v3[key].modified)).
			Then(clientv3.OpPut(key, text), clientv3.OpPut(other, text)).Commit()
		if err == nil && !r.Succeeded {
			return fmt.Errorf("the key %s is not as it was left", key)
		}
		return err
	}}
}

// read asks for everything.
func read(t *testing.T, c *clientv3.Client, v2 string) state {
	t.Helper()
	ctx := server.Context(t)
	all, err := c.Get(ctx, "", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	s := state{all.Header.Revision, map[string]value{}, map[string]string{}}
	for _, kv := range all.Kvs {
		s.v3[string(kv.Key)] = value{string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, clientv3.LeaseID(kv.Lease)}
	}
	var dir struct {
		Node struct{ Nodes []struct{ Key, Value string } }
	}
	server.GetJSON(t, v2+"?quorum=true", &dir)
	for _, n := range dir.Node.Nodes {
		s.v2[n.Key[1:]] = n.Value
	}
	return s
}

// TestKill: a server that is killed at any moment comes back with every write that it has acknowledged, on both APIs, each
// carried out once. Of the write that was under way it has all or nothing. Snapshots are frequent, so that the log is often
// replayed from one that is newer than what the database had committed by itself.
func TestKill(t *testing.T) {
	need.Long(t)
	t.Parallel()
	seed := seeds.Of(t)
	r := rand.New(rand.NewPCG(seed, 0))
	want := state{1, map[string]value{}, map[string]string{}}
	dir := t.TempDir() + "/data"
	w := &writer{Rand: r}
	for round := range 15 {
		s := start(t, dir, "--snapshot-count", "25")
		w.client, w.v2 = connect(t, s), s.Endpoint+"/v2/keys/"
		if got := read(t, w.client, w.v2); !got.equal(want) {
			t.Fatalf("round %d:\n got %+v\nwant %+v", round, got, want)
		}
		if w.lease == 0 {
			l, err := w.client.Grant(t.Context(), 3600)
			if err != nil {
				t.Fatal(err)
			}
			w.lease = l.ID
		}
		w.v2Only = round%4 == 3 // the database has no reason to move then
		for range r.IntN(300) {
			next := w.next(want)
			must.Succeed(t, next.do(server.Context(t)))
			want = next.after
		}
		want = w.until(t, s, want, time.Duration(r.IntN(20_000))*time.Microsecond)
	}
}

// until writes until the server is killed, and returns the state that it has to come back with.
func (w *writer) until(t *testing.T, s *server.Server, now state, killed time.Duration) state {
	t.Helper()
	killer := time.AfterFunc(killed, func() { s.Signal(syscall.SIGKILL) })
	defer killer.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	ended := make(chan struct{})
	go func() {
		s.Wait(patience)
		cancel()
		close(ended)
	}()
	for {
		next := w.next(now)
		if err := next.do(ctx); err != nil {
			<-ended
			return w.settle(t, s, now, next.after, err)
		}
		now = next.after
	}
}

// settle finds out whether the last write was carried out.
func (w *writer) settle(t *testing.T, s *server.Server, before, after state, err error) state {
	t.Helper()
	s = start(t, s.Dir)
	defer s.Kill()
	got := read(t, connect(t, s), s.Endpoint+"/v2/keys/")
	if !got.equal(before) && !got.equal(after) {
		t.Fatalf("after %v:\n   got %+v\nbefore %+v\n after %+v", err, got, before, after)
	}
	return got
}
