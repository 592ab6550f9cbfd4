package share

import (
	"net/http"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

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

			end := []string{"--endpoints", s.Endpoint, "share", "--end", shared}
			if keep != "" {
				end = append(end, "--keep", keep)
			}
			if out := server.Pando(t, end...); strings.Contains(out, "permanent") {
				t.Error(out)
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
