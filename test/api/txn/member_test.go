package txn

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestShareGetsTheNetEffect follows random transactions with a v3 watch.
func TestShareGetsTheNetEffect(t *testing.T) {
	t.Parallel()
	s, c := start(t)
	must.Succeed(t, c.Share(t.Context(), "/s", ""))
	random, seen := seeds.Rand(t), map[string]string{}
	watch := content.Connect(t, s.Endpoint).Watch(t.Context(), "/s/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	revision := (<-watch).Header.Revision
	for round := range 200 {
		var ops []client.Op
		for i := range 1 + random.IntN(4) {
			key := []string{"/s/a", "/s/a/x", "/s/a/y", "/s/a/y/z", "/s/a.b", "/s/b"}[random.IntN(6)]
			write := put(key, fmt.Sprint(round, i))
			ops = append(ops, [][]client.Op{
				{write}, {write, remove(key)}, {remove(path.Dir(key)), write}, {remove(key)},
				{write, {Method: "PUT", Key: key, Refresh: true, TTL: time.Hour}},
			}[random.IntN(5)]...)
		}
		if _, err := c.Txn(t.Context(), append(ops, put("/s/round", fmt.Sprint(round)))...); errors.As(err, new(*client.OpError)) {
			continue
		} else {
			must.Succeed(t, err)
		}
		revision++
		told := map[string]bool{}
		for _, e := range (<-watch).Events {
			key := string(e.Kv.Key)
			if told[key] || e.Kv.ModRevision != revision {
				t.Fatalf("%+v at revision %d gives %v", ops, revision, e)
			}
			if told[key], seen[key] = true, string(e.Kv.Value); e.Type == clientv3.EventTypeDelete {
				delete(seen, key)
			}
		}
		if files := c.files("/s"); !maps.Equal(files, seen) {
			t.Fatalf("after %+v v2 has %v, and v3 %v", ops, files, seen)
		}
	}
	tag := c.do(get("/s"))[0].Tag
	s.Kill()
	s = server.Start(t, server.Options{Dir: s.Dir})
	connect(t, s.Endpoint).do(client.Op{Method: "GET", Key: "/s", PrevTag: tag})
	after, err := content.Connect(t, s.Endpoint).Get(t.Context(), "/s/", clientv3.WithPrefix())
	if must.Succeed(t, err); after.Header.Revision != revision || len(after.Kvs) != len(seen) {
		t.Errorf("after a crash v3 has %v, want %v at %d", after, seen, revision)
	}
}

func TestRoomIsReservedForAll(t *testing.T) {
	need.Long(t)
	t.Parallel()
	_, c := start(t, "--quota-v2-bytes=4000000", "--quota-backend-bytes=2000000", "--max-body-bytes=6000000")
	large := strings.Repeat("x", 1_500_000)
	must.Succeed(t, c.Share(t.Context(), "/s", ""))
	c.refuses("space exceeded", put("/s/a", large), put("/s/b", large))
	c.refuses("210", put("/d/a", strings.Repeat(large, 4)))
	c.refuses("111", put("/d/a", large), put("/d/b", large), put("/d/c", large))
	c.has("/", "")
	c.do(put("/d/a", large), put("/d/b", large))
	c.refuses("111", put("/d/a", ""), put("/d/a", ""), put("/d/a", large), put("/d/c", large))
	c.refuses("111", remove("/d/a"), put("/d/a", large), put("/d/c", large))
	c.refuses("operation 1: 100", put("/d/c", large), remove("/missing"))
	c.do(put("/e/a", large), put("/e/b", large), remove("/d")) // a move needs no room
}

func TestHistoryPastAndLog(t *testing.T) {
	t.Parallel()
	s, c := start(t)
	lock := client.Op{Method: "PUT", Key: "/lock", Value: "me", TTL: time.Hour}
	first := c.do(lock, put("/d/a", "1"), put("/d/b", "1"))[0].Index
	c.refuses("operation 1", put("/d/never", ""), remove("/missing"))
	c.do(lock, lock, put("/d/a", "2"), remove("/d/b")) // the second renewal has no record
	c.do(lock, put("/d/c", "3"))
	c.pando("", `^([^/]*127\.0\.0\.1[^/]*/d/[abc]){5}\n<nil>`, "history", "-r", "/d")
	c.pando("", `^1\n`, "get", "--at", fmt.Sprint(first+3), "/d/a")
	c.pando("", `^2\n`, "get", "--at", fmt.Sprint(first+4), "/d/a")
	c.pando("", `data\n[^\n]*method=TXN [^\n]*; method=PUT path="/1/d/c" val="3"]\n<nil>`, "dump-log", "--data-dir", s.Dir, "--key", "/d/c")
}

func TestThroughAProxy(t *testing.T) {
	t.Parallel()
	peer, address := server.FreeAddr(t), server.FreeAddr(t)
	server.Start(t, server.Options{Client: server.FreeAddr(t), Peer: peer})
	server.Launch(t, server.Options{Client: address, Own: []string{
		"--proxy=on", "--listen-client-urls=http://" + address, "--initial-cluster=m=http://" + peer,
	}})
	c := connect(t, "http://"+address)
	server.Eventually(t, "the proxy", func() error {
		_, err := c.Txn(t.Context(), get("/"))
		return err
	})
	r := c.do(put("/d/\xff", "\xfe"), get("/d"), get("/missing"))
	tag := server.Do(t, "http://"+address, "GET", "/v2/keys/d?tag=true").Header.Get("ETag")
	if r[0].Node.Key != "/d/\xff" || r[0].Node.Value != "\xfe" || `"`+r[1].Tag+`"` != tag || r[1].Count != 1 || r[2].Node != nil {
		t.Errorf("%+v, ETag %s", r, tag)
	}
}

// TestEqualTTLsEndTogether has more keys than one step of the expiry usually takes.
func TestEqualTTLsEndTogether(t *testing.T) {
	need.Long(t)
	t.Parallel()
	_, c := start(t, "--max-txn-ops=5000")
	var create, renew []client.Op
	for i := range 5000 {
		key := fmt.Sprintf("/d%d/k%d", i%7, i)
		create = append(create, client.Op{Method: "PUT", Key: key, TTL: time.Hour})
		renew = append(renew, client.Op{Method: "PUT", Key: key, TTL: time.Second, Refresh: true})
	}
	c.do(create...)
	renewed := c.do(renew...)[0].Index
	server.Until(t, "the expiry", func() bool { return c.do(get("/"))[0].Index == renewed+5000 })
	r, _, err := c.GetAt(t.Context(), "/", client.AtIndex(renewed+4999), client.GetOptions{Recursive: true})
	if must.Succeed(t, err); len(filesIn(r.Node)) != 5000 {
		t.Errorf("there was a state with %d of the keys", len(filesIn(r.Node)))
	}
}
