package v3

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

var quarterMiB = strings.Repeat("v", 256<<10)

// wantCode sends a v2 request, and checks its error code; 0 is a success.
func wantCode(t *testing.T, code int, endpoint, method, target string, form ...string) *keys.Answer {
	t.Helper()
	a := server.Do(t, endpoint, method, target, form...)
	if a.ErrorCode != code || a.OK() != (code == 0) {
		t.Fatalf("%s %s: %.300s, want error %d", method, target, a, code)
	}
	return a
}

// TestV2Quota: a full tree refuses what would enlarge it, and nothing else.
func TestV2Quota(t *testing.T) {
	t.Parallel()
	s := start(t, "", "--quota-v2-bytes", "4M")
	var writers sync.WaitGroup
	for i := range 30 {
		writers.Go(func() { server.Do(t, s.Endpoint, "PUT", fmt.Sprint("/v2/keys/big/", i), "value", quarterMiB) })
	}
	writers.Wait()
	for server.Do(t, s.Endpoint, "POST", "/v2/keys/big", "value", quarterMiB).OK() {
	}
	stored := wantCode(t, 0, s.Endpoint, "GET", "/v2/keys/big").Node.Nodes
	a := wantCode(t, 111, s.Endpoint, "POST", "/v2/keys/big", "value", quarterMiB)
	if len(stored) != 13 || a.Status != 403 || a.Message != "Quota exceeded" || a.Index == 0 || !strings.Contains(a.Cause, "--quota-v2-bytes allows 4194304") {
		t.Errorf("with %d keys: %v", len(stored), a)
	}
	s.AwaitLog(t, "largest directories", "/big")

	s.Kill()
	s = start(t, s.Dir, "--quota-v2-bytes", "2M") // which the data is above
	first := "/v2/keys" + stored[0].Key
	wantCode(t, 111, s.Endpoint, "PUT", "/v2/keys/big/new", "value", "v")
	wantCode(t, 100, s.Endpoint, "PUT", "/v2/keys/big/new", "value", "v", "prevValue", "w")
	wantCode(t, 105, s.Endpoint, "PUT", first, "value", quarterMiB+"more", "prevExist", "false")
	wantCode(t, 0, s.Endpoint, "PUT", first, "value", quarterMiB)
	wantCode(t, 0, s.Endpoint, "PUT", first, "refresh", "true", "ttl", "600")
	wantCode(t, 0, s.Endpoint, "PUT", "/v2/keys/service/leader", "value", "one", "ttl", "600", "prevExist", "false")
	wantCode(t, 0, s.Endpoint, "GET", "/health")
	wantCode(t, 0, s.Endpoint, "DELETE", "/v2/keys/big?recursive=true")
	wantCode(t, 0, s.Endpoint, "POST", "/v2/keys/big", "value", strings.Repeat(quarterMiB, 5))
}

// TestV2QuotaAfterADeletionElsewhere: a member that lags does not refuse for keys that are gone.
func TestV2QuotaAfterADeletionElsewhere(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Steady: true, Args: []string{"--quota-v2-bytes", "2M"}})
	leader, value := c.AwaitLeader(), strings.Repeat(quarterMiB, 5)
	follower := c.Without(leader, c.Members()[0])[0]
	follower.MustPut("/big/a", value)
	c.Delay(leader, follower, 20*time.Millisecond)
	wantCode(t, 0, leader.Endpoint, "DELETE", "/v2/keys/big/a")
	wantCode(t, 0, follower.Endpoint, "PUT", "/v2/keys/big/b", "value", value)
	wantCode(t, 111, leader.Endpoint, "PUT", "/v2/keys/big/c", "value", value)
}

// TestV2QuotaHoldsForShares: v3 cannot fill the tree, and its own keys do not suffer.
func TestV2QuotaHoldsForShares(t *testing.T) {
	t.Parallel()
	s := start(t, "", "--quota-v2-bytes", "2M")
	c, value := connect(t, s), strings.Repeat(quarterMiB, 5)
	want := func(refusal error, ops ...clientv3.Op) {
		t.Helper()
		if _, err := c.Txn(t.Context()).Then(ops...).Commit(); !errors.Is(err, refusal) {
			t.Fatalf("%v, want %v", err, refusal)
		}
	}
	wantCode(t, 0, s.Endpoint, "PUT", "/v2/shares/s")
	want(nil, clientv3.OpPut("/s/a", value))
	want(rpctypes.ErrNoSpace, clientv3.OpPut("/s/b", value))
	want(rpctypes.ErrNoSpace, clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("/s/b", value)}, nil))
	if _, err := c.Put(t.Context(), "/s/b", value); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("a put: %v", err)
	}
	want(nil, clientv3.OpPut("/s/a", value))
	want(nil, clientv3.OpDelete("/s/a", clientv3.WithPrefix()), clientv3.OpPut("/s/b", value))
	want(nil, clientv3.OpDelete("/s/b"), clientv3.OpPut("/s/c", value))
	want(nil, clientv3.OpPut("/own/a", value))
	if alarms, err := c.AlarmList(t.Context()); err != nil || len(alarms.Alarms) > 0 {
		t.Errorf("%v, %v", alarms, err)
	}
	wantCode(t, 111, s.Endpoint, "PUT", "/v2/shares/own")
	want(nil, clientv3.OpDelete("/s/c"))
	wantCode(t, 0, s.Endpoint, "PUT", "/v2/shares/own")
}
