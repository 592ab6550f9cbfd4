// Package share tests directories that belong to both APIs, on the real program.
package share

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// shared is the directory.
const shared = "/s"

// both is a server, its clients, and what has to be in the directory.
type both struct {
	t        *testing.T
	endpoint string
	v3       *clientv3.Client
	want     map[string]string
	random   *rand.Rand
}

func (b *both) use(endpoint string) {
	b.t.Helper()
	b.endpoint, b.v3 = endpoint, content.Connect(b.t, endpoint)
}

func newBoth(t *testing.T) *both {
	seed := seeds.Of(t)
	return &both{t: t, want: map[string]string{}, random: rand.New(rand.NewPCG(seed, 0))}
}

// check compares both sides with what has to be there.
func (b *both) check(after string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), server.Patience)
	defer cancel()
	found, err := b.v3.Get(ctx, shared+"/", clientv3.WithPrefix())
	if err != nil {
		b.t.Fatal(err)
	}
	v3 := map[string]string{}
	for _, kv := range found.Kvs {
		v3[string(kv.Key)] = string(kv.Value)
	}
	v2 := map[string]string{}
	if a := server.Do(b.t, b.endpoint, http.MethodGet, keys.Path(shared, "recursive", "true", "quorum", "true")); a.OK() {
		collect(v2, a.Node)
	}
	if !maps.Equal(v2, b.want) || !maps.Equal(v3, b.want) {
		b.t.Fatalf("after %s\nv2 has %v\nv3 has %v\nwant   %v", after, v2, v3, b.want)
	}
}

func collect(files map[string]string, n *keys.Node) {
	if !n.Dir {
		files[n.Key] = n.Value
	}
	for _, child := range n.Nodes {
		collect(files, child)
	}
}

// key is one of a few, some of which are above others.
func (b *both) key() string {
	return []string{"/s/a", "/s/b", "/s/a/x", "/s/a/y", "/s/b/z", "/s/c/d/e", "/s/c", "/s/c/d"}[b.random.IntN(8)]
}

func (b *both) removeBelow(prefix string) {
	maps.DeleteFunc(b.want, func(key, _ string) bool { return strings.HasPrefix(key, prefix) })
}

// writeV2 makes a random request of the v2 API. What it does follows from its answer.
func (b *both) writeV2(i int) string {
	key, value := b.key(), fmt.Sprint("v2-", i)
	do := func(method, target string, form ...string) *keys.Answer {
		return server.Do(b.t, b.endpoint, method, target, form...)
	}
	var a *keys.Answer
	switch b.random.IntN(8) {
	case 0:
		if a = do(http.MethodDelete, keys.Path(key, "recursive", "true")); a.OK() {
			delete(b.want, key)
			b.removeBelow(key + "/")
		}
	case 1:
		if a = do(http.MethodDelete, keys.Path(key, "prevValue", b.want[key])); a.OK() {
			delete(b.want, key)
		}
	case 2:
		if a = do(http.MethodPut, keys.Path(key), "dir", "true"); a.OK() {
			delete(b.want, key) // a file becomes a directory
		}
	case 3:
		a = do(http.MethodPut, keys.Path(key), "ttl", "1000", "refresh", "true", "prevExist", "true")
	case 4:
		if a = do(http.MethodPost, keys.Path("/s/queue"), "value", value); a.OK() {
			b.want[a.Node.Key] = value
		}
	case 5:
		if a = do(http.MethodPut, keys.Path(key), "value", value, "prevValue", "v3-"+fmt.Sprint(i-1)); a.OK() {
			b.want[key] = value
		}
	default:
		if a = do(http.MethodPut, keys.Path(key), "value", value, "ttl", []string{"", "1000"}[b.random.IntN(2)]); a.OK() {
			b.want[key] = value
		}
	}
	return fmt.Sprintf("%d: v2 %s: %v", i, key, a)
}

// writeV3 makes a random request of the v3 API.
func (b *both) writeV3(i int) string {
	ctx, cancel := context.WithTimeout(b.t.Context(), server.Patience)
	defer cancel()
	key, other, value := b.key(), b.key(), fmt.Sprint("v3-", i)
	var err error
	what := ""
	switch b.random.IntN(5) {
	case 0:
		what = "delete"
		if _, err = b.v3.Delete(ctx, key); err == nil {
			delete(b.want, key)
		}
	case 1:
		what = "delete from " + key
		if _, err = b.v3.Delete(ctx, key, clientv3.WithPrefix()); err == nil {
			b.removeBelow(key)
		}
	case 2:
		what = "replace " + other + " by"
		var r *clientv3.TxnResponse
		r, err = b.v3.Txn(ctx).If(clientv3.Compare(clientv3.Version(other), ">", 0)).
			Then(clientv3.OpDelete(other), clientv3.OpPut(key, value)).Else(clientv3.OpPut(key, value)).Commit()
		if err == nil {
			if r.Succeeded {
				delete(b.want, other)
			}
			b.want[key] = value
		}
	case 3:
		what = "revoke the lease of"
		lease, failed := b.v3.Grant(ctx, 1000)
		if failed != nil {
			b.t.Fatal(failed)
		}
		if _, err = b.v3.Put(ctx, key, value, clientv3.WithLease(lease.ID)); err == nil {
			b.want[key] = value
			if b.random.IntN(2) == 0 {
				_, err = b.v3.Revoke(ctx, lease.ID)
				delete(b.want, key)
			}
		}
	default:
		what = "put"
		if _, err = b.v3.Put(ctx, key, value); err == nil {
			b.want[key] = value
		}
	}
	return fmt.Sprintf("%d: v3 %s %s: %v", i, what, key, err)
}

// shareAgain ends the sharing, writes a key on each side, and shares again. One of the keys stays.
func (b *both) shareAgain(i int) string {
	b.t.Helper()
	for key, value := range b.want { // no key may expire, by itself or with a directory
		server.Put(b.t, b.endpoint, key, value)
		for dir := path.Dir(key); dir != shared; dir = path.Dir(dir) {
			server.Do(b.t, b.endpoint, http.MethodPut, keys.Path(dir), "dir", "true", "prevExist", "true")
		}
	}
	if a := b.end(""); !a.OK() {
		b.t.Fatal(a)
	}
	v2, v3 := fmt.Sprint("/s/again/v2-", i), fmt.Sprint("/s/again/v3-", i)
	server.Put(b.t, b.endpoint, v2, "1")
	if _, err := b.v3.Put(b.t.Context(), v3, "1"); err != nil {
		b.t.Fatal(err)
	}
	stays, keep := v2, "v2"
	if b.random.IntN(2) == 0 {
		stays, keep = v3, "v3"
	}
	b.want[stays] = "1"
	return fmt.Sprintf("%d: share again and keep %s: %v", i, keep, share(b.t, b.endpoint, shared+"?keep="+keep))
}

// writeMany makes random requests of either API, and compares after each.
func (b *both) writeMany(round, n int) {
	for i := range n {
		write := b.writeV2
		if b.random.IntN(2) == 0 {
			write = b.writeV3
		}
		b.check(write(round*1000 + i))
		if i%20 == 0 { // a backup is an image of the state, as a snapshot is
			server.Do(b.t, b.endpoint, http.MethodGet, "/v2/snapshot")
		}
		if i%25 == 24 {
			b.check(b.shareAgain(round*1000 + i))
		}
	}
}

// TestBothSidesAreEqual: whatever is written on either side is on both at once, also after kills, with snapshots in between.
func TestBothSidesAreEqual(t *testing.T) {
	t.Parallel()
	b := newBoth(t)
	o := server.Options{Args: []string{"--snapshot-count", []string{"40", "1000"}[b.random.IntN(2)]}}
	s := server.Start(t, o)
	b.use(s.Endpoint)
	if a := share(t, s.Endpoint, shared); !a.OK() || strings.TrimSpace(string(a.Body)) != `{"shares":["/s"]}` {
		t.Fatal(a)
	}
	for round := range 4 {
		b.writeMany(round, 80)
		s.Kill()
		o.Dir = s.Dir
		s = server.Start(t, o)
		b.use(s.Endpoint)
		b.check("a kill")
	}
}

// TestMembersAgree: the same in a cluster, whose leader is killed each time, and one of whose members needs a snapshot.
func TestMembersAgree(t *testing.T) {
	need.Long(t)
	t.Parallel()
	b := newBoth(t)
	c := cluster.Start(t, cluster.Options{Size: 3, Binary: cluster.Chosen(t), Args: []string{"--snapshot-count", "40"}})
	if a := share(t, c.AwaitLeader().Endpoint, shared); !a.OK() {
		t.Fatal(a)
	}
	for round := range 3 {
		leader := c.AwaitLeader()
		for _, m := range c.Members() {
			b.use(m.Endpoint)
			b.writeMany(round, 10)
		}
		leader.Kill()
		b.use(c.AwaitLeader(c.Without(leader)...).Endpoint)
		b.writeMany(round, 60)
		leader.Start()
		for _, m := range c.Members() {
			b.use(m.Endpoint)
			b.check("the end of a round, at " + m.Name)
		}
		for key, value := range b.want {
			server.Put(t, b.endpoint, key, value) // without a TTL, which each member counts by its own clock
		}
		c.SameTree()
		hashes := map[uint32]string{}
		for _, m := range c.Members() {
			r, err := b.v3.HashKV(t.Context(), m.Endpoint, 0)
			if err != nil {
				t.Fatal(err)
			}
			hashes[r.Hash] = m.Name
		}
		if len(hashes) > 1 {
			t.Fatalf("members have different keys on v3: %v", hashes)
		}
	}
}

// share begins to share a directory and returns the answer.
func share(t *testing.T, endpoint, target string) *keys.Answer {
	t.Helper()
	return server.Do(t, endpoint, http.MethodPut, "/v2/shares"+target)
}

// TestClocks: whoever wrote a key keeps its clock, and its end is seen on both sides.
func TestClocks(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	c := content.Connect(t, s.Endpoint)
	ctx := t.Context()
	if a := share(t, s.Endpoint, "/s"); !a.OK() {
		t.Fatal(a)
	}
	var created uint64
	timing.Outrun(t, 2*time.Second, func(timer *timing.Timer) error {
		lease, err := c.Grant(ctx, timer.Seconds())
		if err != nil {
			return err
		}
		for _, key := range []string{"/s/lease", "/s/kept"} {
			if _, err := c.Put(ctx, key, "1", clientv3.WithLease(lease.ID)); err != nil {
				return err
			}
		}
		a := server.Do(t, s.Endpoint, http.MethodPut, "/v2/keys/s/kept", "ttl", "1000", "refresh", "true", "prevExist", "true")
		if !a.OK() {
			return fmt.Errorf("the refresh: %v", a)
		}
		created = a.Node.ModifiedIndex
		return nil
	})
	watch := c.Watch(ctx, "/s/ttl", clientv3.WithCreatedNotify())
	<-watch
	server.Do(t, s.Endpoint, http.MethodPut, "/v2/keys/s/ttl", "value", "1", "ttl", "1")
	var told []string
	for len(told) < 2 { // both events may come in one answer
		r := <-watch
		if len(r.Events) == 0 {
			t.Fatalf("v3 is told %v and then %+v", told, r)
		}
		for _, e := range r.Events {
			told = append(told, e.Type.String())
		}
	}
	if fmt.Sprint(told) != "[PUT DELETE]" {
		t.Errorf("v3 is told %v, want PUT and DELETE", told)
	}
	expired := server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/s/lease", "wait", "true", "waitIndex", fmt.Sprint(created+1)))
	if expired.Action != "expire" || expired.PrevNode.Value != "1" {
		t.Errorf("v2 is told %v", expired)
	}
	if r, err := c.Get(ctx, "/s/kept"); err != nil || len(r.Kvs) != 1 || r.Kvs[0].Lease != 0 {
		t.Errorf("the key that v2 has refreshed: %v, %v", r, err)
	}
}

// TestRefusedThenKilled: a directory that could not be shared is not shared after a kill either.
func TestRefusedThenKilled(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	server.Put(t, s.Endpoint, "/s", "a file")
	if a := share(t, s.Endpoint, "/s"); a.Status != http.StatusBadRequest {
		t.Fatal(a)
	}
	if _, err := content.Connect(t, s.Endpoint).Put(t.Context(), "/s/a", "1"); err != nil {
		t.Fatal(err)
	}
	if a := server.Do(t, s.Endpoint, http.MethodGet, "/v2/snapshot"); a.Status != http.StatusOK { // which commits the database
		t.Fatal(a)
	}
	s.Kill()
	s = server.Start(t, server.Options{Dir: s.Dir})
	if a := server.Do(t, s.Endpoint, http.MethodGet, "/v2/shares"); strings.TrimSpace(string(a.Body)) != `{"shares":[]}` {
		t.Error(a)
	}
}

// TestBegin: what is there decides whether a directory can be shared, or the administrator does.
func TestBegin(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	c := content.Connect(t, s.Endpoint)
	put := func(key, value string) {
		t.Helper()
		if _, err := c.Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
	both := func(dir string) {
		server.Put(t, s.Endpoint, dir+"/a", "2")
		put(dir+"/a", "3")
		put(dir+"/b/c", "3")
	}
	server.Put(t, s.Endpoint, "/v2only/a/b", "2")
	put("/v3only/a/b", "3")
	both("/differ")
	both("/keep2")
	both("/keep3")
	put("/names//a", "1")
	put("/values/a", "\xff")
	put("/above/a", "1")
	put("/above/a/b", "1")
	server.Put(t, s.Endpoint, "/file", "1")
	for _, row := range []struct {
		target string
		status int
		says   string // in the answer
		after  string // a key and its value, on both sides
	}{
		{"/v2only", 200, `"/v2only"`, "/v2only/a/b=2"},
		{"/v3only", 200, `"/v3only"`, "/v3only/a/b=3"},
		{"/differ", 412, "both APIs have keys there, which differ: /differ/a, /differ/b/c", ""},
		{"/keep2?keep=v2", 200, "", "/keep2/a=2"},
		{"/keep3?keep=v3", 200, "", "/keep3/b/c=3"},
		{"/keep3/b", 412, "/keep3 is shared already", ""},
		{"/v2only", 412, "/v2only is shared already", ""},
		{"/names", 403, `\"/names//a\"`, ""},
		{"/values", 403, "the value of /values/a is not UTF-8", ""},
		{"/above", 403, "/above/a/b is below /above/a, which has a value, too", ""},
		{"/file", 400, "/file has a value", ""},
		{"/", 400, "only directories below / can be shared", ""},
		{"/x?keep=both", 400, "keep has to be", ""},
		{"/new", 200, `{"shares":["/keep2","/keep3","/new","/v2only","/v3only"]}`, ""},
	} {
		a := share(t, s.Endpoint, row.target)
		if a.Status != row.status || !strings.Contains(string(a.Body), row.says) {
			t.Errorf("%s: %v, want %d and %s", row.target, a, row.status, row.says)
		}
		if key, value, ok := strings.Cut(row.after, "="); ok {
			r, err := c.Get(t.Context(), key)
			if v2 := server.Do(t, s.Endpoint, http.MethodGet, keys.Path(key)); err != nil || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != value || v2.Node == nil || v2.Node.Value != value {
				t.Errorf("%s afterwards: %v and %v, %v", key, v2, r, err)
			}
		}
	}
	if a := server.Do(t, s.Endpoint, http.MethodDelete, "/v2/shares/none"); a.Status != http.StatusNotFound {
		t.Errorf("ending what is not shared: %v", a)
	}
	if a := server.Do(t, s.Endpoint, http.MethodDelete, "/v2/shares/new"); !a.OK() {
		t.Errorf("ending: %v", a)
	}
	put("/new/a", "1")
	if a := server.Do(t, s.Endpoint, http.MethodGet, "/v2/keys/new/a"); a.Status != http.StatusNotFound {
		t.Errorf("a key that is not shared any more: %v", a)
	}
}
