package share

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestEndedShareMakesNoKeyPermanent(t *testing.T) {
	t.Parallel()
	for _, keep := range []string{"", "v2", "v3"} {
		t.Run("keep="+keep, func(t *testing.T) {
			b, s := startShared(t, server.Options{})
			ctx := server.Context(t)
			server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/s/ttl"), "value", "1", "ttl", "1000")
			server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/s/dir"), "dir", "true", "ttl", "1000")
			server.Put(t, s.Endpoint, "/s/dir/_hidden", "1")
			server.Put(t, s.Endpoint, "/s/permanent", "1")
			lease, err := b.v3.Grant(ctx, 1000)
			must.Succeed(t, err)
			_, err = b.v3.Put(ctx, "/s/leased", "1", clientv3.WithLease(lease.ID))
			must.Succeed(t, err)

			if a := server.Do(t, s.Endpoint, http.MethodDelete, "/v2/shares"+shared+"?keep="+keep); !a.OK() {
				t.Fatal(a)
			}
			check := func(api, key string, ttl int64) {
				if (ttl > 800 && ttl <= 1000) == (key == "/s/permanent") {
					t.Errorf("%s has a TTL of %d in %s", key, ttl, api)
				}
			}
			if keep != "v3" {
				for _, key := range []string{"/s/ttl", "/s/dir", "/s/leased", "/s/permanent"} {
					check("v2", key, server.Do(t, s.Endpoint, http.MethodGet, keys.Path(key)).Node.TTL)
				}
			}
			if keep == "v2" {
				return
			}
			found, err := b.v3.Get(ctx, "/s/", clientv3.WithPrefix())
			if err != nil || len(found.Kvs) != 4 {
				t.Fatalf("v3 has %v, %v", found, err)
			}
			for _, kv := range found.Kvs {
				left, err := b.v3.TimeToLive(ctx, clientv3.LeaseID(kv.Lease))
				must.Succeed(t, err)
				check("v3", string(kv.Key), left.TTL)
				if string(kv.Value) != "1" || (string(kv.Key) == "/s/leased") != (kv.Lease == int64(lease.ID)) {
					t.Errorf("v3 has %v", kv)
				}
			}
		})
	}
}

// Locks come and go while the share ends. No copy may stay for ever, and no permanent key may expire.
func TestShareEndsAmidWrites(t *testing.T) {
	t.Parallel()
	b, s := startShared(t, server.Options{})
	ctx := server.Context(t)
	lease, err := b.v3.Grant(ctx, 1000)
	must.Succeed(t, err)
	v2, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	writes := map[string]func(key string) error{
		"ttl": func(key string) error {
			_, err := v2.Set(ctx, key, "", client.SetOptions{TTL: time.Hour})
			return err
		},
		"leased": func(key string) error {
			_, err := b.v3.Put(ctx, key, "", clientv3.WithLease(lease.ID))
			return err
		},
		"permanent": func(key string) error {
			_, err := b.v3.Put(ctx, key, "")
			return err
		},
	}
	var ended atomic.Bool
	var written atomic.Int64
	var writers sync.WaitGroup
	for kind, write := range writes {
		writers.Go(func() {
			for !ended.Load() {
				if err := write(fmt.Sprint(shared, "/", kind, written.Add(1))); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	server.Until(t, "more orphans than one batch", func() bool { return written.Load() > 600 || t.Failed() })
	err = v2.EndShare(ctx, shared)
	ended.Store(true)
	writers.Wait()
	must.Succeed(t, err)

	inV2, err := v2.Get(ctx, shared, client.GetOptions{})
	must.Succeed(t, err)
	for _, n := range inV2.Node.Nodes {
		if (n.Expiration == nil) != strings.Contains(n.Key, "permanent") {
			t.Errorf("%s has a TTL of %d in v2", n.Key, n.TTL)
		}
	}
	inV3, err := b.v3.Get(ctx, shared, clientv3.WithPrefix())
	must.Succeed(t, err)
	for _, kv := range inV3.Kvs {
		if (kv.Lease == 0) != strings.Contains(string(kv.Key), "permanent") {
			t.Errorf("v3 has %v", kv)
		}
	}
}

func TestV2CopiesExpireIfV3CannotBeWritten(t *testing.T) {
	t.Parallel()
	b, s := startShared(t, server.Options{})
	ctx := server.Context(t)
	lease, err := b.v3.Grant(ctx, 1000)
	must.Succeed(t, err)
	server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/s/a"), "dir", "true", "ttl", "1000")
	for i := range 300 { // more than one batch
		server.Put(t, s.Endpoint, fmt.Sprint("/s/a/", i), "")
	}
	b.commit(clientv3.OpPut("/s/leased", "", clientv3.WithLease(lease.ID)))
	s.Stop()
	s = server.Start(t, server.Options{Dir: s.Dir, Args: []string{"--enable-v3=false"}})

	a := server.Do(t, s.Endpoint, http.MethodDelete, "/v2/shares"+shared)
	if a.Status != http.StatusConflict || !strings.Contains(a.Cause, "may now be permanent") {
		t.Error(a)
	}
	if a := server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/s/leased")); a.Node.Expiration == nil {
		t.Error(a)
	}
}
