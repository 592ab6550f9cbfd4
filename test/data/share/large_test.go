//go:build long

// Package share tests large shares, which begin in steps, on real clusters.
//
// A share has to be completed even if members are killed. Afterwards the v2 API and the v3 API of each
// member return the same keys, also in a cluster where one member has never started.
package share

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// many keys are shared in steps.
const many = 12000

// fill puts keys below /s through v3.
func fill(t testing.TB, c *clientv3.Client, count int) {
	t.Helper()
	for i := range count / 100 {
		var ops []clientv3.Op
		for j := range 100 {
			ops = append(ops, clientv3.OpPut(fmt.Sprintf("/s/%d/%d", i, j), "value"))
		}
		_, err := c.Txn(t.Context()).Then(ops...).Commit()
		must.Succeed(t, err)
	}
}

func v2Client(t testing.TB, endpoint string) *client.Client {
	c, err := client.New(client.Config{Endpoints: []string{endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	return c
}

// keepOnlyV2 ends the share and deletes v3's copy. It returns the revision of that.
func keepOnlyV2(t testing.TB, v2 *client.Client, v3 *clientv3.Client) int64 {
	t.Helper()
	must.Succeed(t, v2.EndShare(t.Context(), "/s"))
	r, err := v3.Delete(t.Context(), "/s/", clientv3.WithPrefix())
	must.Succeed(t, err)
	return r.Header.Revision
}

// awaitEqual waits until each member lists the share, and checks that both sides have the same keys.
func awaitEqual(t *testing.T, c *cluster.Cluster, count int) {
	t.Helper()
	for _, m := range c.Members() {
		server.Until(t, m.Name+" lists the share", func() bool {
			return server.Do(t, m.Endpoint, http.MethodGet, keys.Path("/", "quorum", "true")).OK() &&
				strings.Contains(string(server.Do(t, m.Endpoint, http.MethodGet, "/v2/shares").Body), `"/s"`)
		})
		r, err := content.Connect(t, m.Endpoint).Get(t.Context(), "/s/", clientv3.WithPrefix())
		must.Succeed(t, err)
		v2, v3 := map[string]string{}, map[string]string{}
		for _, kv := range r.Kvs {
			v3[string(kv.Key)] = string(kv.Value)
		}
		for _, dir := range server.Do(t, m.Endpoint, http.MethodGet, keys.Path("/s", "recursive", "true")).Node.Nodes {
			for _, file := range dir.Nodes {
				v2[file.Key] = file.Value
			}
		}
		if len(v2) != count || !maps.Equal(v2, v3) {
			t.Fatalf("%s has %d keys in v2 and %d in v3, want %d equal ones", m.Name, len(v2), len(v3), count)
		}
	}
	c.SameTree()
}

// writeBoth puts four new keys, through both APIs at once, at both ends of the directory.
func writeBoth(t *testing.T, endpoint, name string) {
	var all sync.WaitGroup
	v3 := content.Connect(t, endpoint)
	for _, key := range []string{"/s/0/" + name, "/s/z/" + name} {
		all.Go(func() { server.Put(t, endpoint, key+"2", "new") })
		all.Go(func() {
			if _, err := v3.Put(t.Context(), key+"3", "new"); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

// TestStepsSurviveKills: a share that has begun is completed without the member that was asked for
// it, and after a restart of all. Writes that come meanwhile are kept.
func TestStepsSurviveKills(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Size: 3, Binary: cluster.Chosen(t), Args: []string{"--snapshot-count", "5"}})
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	asked := c.AwaitLeader()
	v2, v3 := v2Client(t, asked.Endpoint), content.Connect(t, asked.Endpoint)
	begin := func() { _ = v2.Share(ctx, "/s", "") } // the member is killed before it answers
	fill(t, v3, many)

	watcher := http.Client{Timeout: server.Patience}
	copied, err := watcher.Get(asked.Endpoint + keys.Path("/s/0/0", "wait", "true"))
	must.Succeed(t, err)
	defer copied.Body.Close()
	asking.Go(begin)
	_, err = io.ReadAll(copied.Body)
	must.Succeed(t, err)
	asked.Kill()
	writeBoth(t, c.AwaitLeader(c.Without(asked)...).Endpoint, "first")
	asked.Start()
	awaitEqual(t, c, many+4)

	revision := keepOnlyV2(t, v2, v3)
	asking.Go(begin)
	<-v3.Watch(ctx, "/s/0/0", clientv3.WithRev(revision+1))
	c.KillAll()
	c.StartAll()
	writeBoth(t, c.AwaitLeader().Endpoint, "second")
	awaitEqual(t, c, many+8)
}

// A member that has never started has a placeholder, which allows all that shares need.
func TestWithAMemberThatHasNeverStarted(t *testing.T) {
	c := cluster.New(t, cluster.Options{Size: 3, Binary: cluster.Chosen(t)})
	late, current := c.Members()[0], c.Members()[1]
	c.Members()[2].Launch()
	current.Start()
	v3 := content.Connect(t, current.Endpoint)
	fill(t, v3, many/2)
	must.Succeed(t, v2Client(t, current.Endpoint).Share(t.Context(), "/s", ""))
	nothing := clientv3.OpDelete("/s/0/0", clientv3.WithRange("/s/0/0"))
	if _, err := v3.Txn(t.Context()).Then(nothing, clientv3.OpPut("/s/0/0/x", "1")).Commit(); err == nil {
		t.Error("a key below a value is accepted")
	}
	must.Succeed(t, v2Client(t, current.Endpoint).Share(t.Context(), "/app", ""))
	must.Succeed(t, v2Client(t, current.Endpoint).EndShareKeeping(t.Context(), "/app", "v2"))
	late.Start()
	awaitEqual(t, c, many/2)
}

// TestLateRefusal: the last key can still refuse a share, which has copied nothing then.
func TestLateRefusal(t *testing.T) {
	s := server.Start(t, server.Options{})
	v3 := content.Connect(t, s.Endpoint)
	fill(t, v3, many/2)
	_, err := v3.Put(t.Context(), "/s/z", "\xff")
	must.Succeed(t, err)
	if a := server.Do(t, s.Endpoint, http.MethodPut, "/v2/shares/s"); a.Status != http.StatusForbidden {
		t.Error(a)
	}
	server.Put(t, s.Endpoint, "/s", "there is no directory")
}

// BenchmarkBegin reports the longest wait of a write while 200,000 keys begin to be shared.
func BenchmarkBegin(b *testing.B) {
	for b.Loop() {
		s := server.Start(b, server.Options{})
		v2, v3 := v2Client(b, s.Endpoint), content.Connect(b, s.Endpoint)
		measure := func(name, key string) {
			done, began := make(chan error, 1), time.Now()
			go func() { done <- v2.Share(b.Context(), "/s", "") }()
			var longest time.Duration
			for len(done) == 0 {
				asked := time.Now()
				server.Put(b, s.Endpoint, key, "1")
				longest = max(longest, time.Since(asked))
			}
			must.Succeed(b, <-done)
			b.ReportMetric(longest.Seconds(), name+"-wait-s")
			b.ReportMetric(time.Since(began).Seconds(), name+"-total-s")
		}
		fill(b, v3, 200000)
		measure("from-v3", "/elsewhere")
		keepOnlyV2(b, v2, v3)
		measure("from-v2", "/s/0/0")
		must.Succeed(b, v2.EndShare(b.Context(), "/s"))
		measure("equal", "/elsewhere")
		s.Kill()
	}
}
