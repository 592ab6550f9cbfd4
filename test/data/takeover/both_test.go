package takeover

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/fixtures"
	"pando/test/harness/keys"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// both is the directory of an etcd 3.x with keys of both APIs, and what that etcd answered.
type both struct {
	dir string // of answers; the data directory is in it
	*server.Server
}

// eachBoth runs a test on the directory of each etcd, which it may change.
func eachBoth(t *testing.T, test func(t *testing.T, b *both)) {
	for _, archive := range []string{fixtures.Etcd34Both, fixtures.Etcd35Both} {
		t.Run(archive, func(t *testing.T) {
			t.Parallel()
			test(t, &both{dir: fixtures.Unpack(t, archive)})
		})
	}
}

func (b *both) start(t *testing.T, args ...string) {
	t.Helper()
	b.Server = server.Start(t, server.Options{Dir: filepath.Join(b.dir, "data"), Name: "node0", Args: args})
}

// recorded reads an answer.
func (b *both) recorded(t *testing.T, name string, into any) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(b.dir, name))
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

// ask makes a request in JSON. An answer that is no success is nil.
func (b *both) ask(t *testing.T, path, body string) map[string]any {
	t.Helper()
	status, text := server.Post(t, b.Endpoint+path, body)
	answer := map[string]any{}
	err := json.Unmarshal([]byte(text), &answer)
	if err != nil || status != http.StatusOK {
		return nil
	}
	return answer
}

const allKeys = `"key":"AA==","range_end":"AA=="`

// checkV3 compares everything that the recorded etcd had, at the newest revision and at older ones.
func (b *both) checkV3(t *testing.T) {
	t.Helper()
	var all struct{ Kvs any }
	b.recorded(t, "v3.json", &all)
	if got := b.ask(t, "/v3/kv/range", "{"+allKeys+"}"); !reflect.DeepEqual(got["kvs"], all.Kvs) {
		t.Errorf("the keys are %v\nrecorded: %v", got["kvs"], all.Kvs)
	}
	var hashes []struct {
		Revision, Hash int64
		Compacted      int64 `json:"compact_revision"`
	}
	b.recorded(t, "hashkv.json", &hashes)
	for _, h := range hashes {
		got := b.ask(t, "/v3/maintenance/hashkv", fmt.Sprintf(`{"revision":%d}`, h.Revision))
		if got["hash"] != float64(h.Hash) || got["compact_revision"] != fmt.Sprint(h.Compacted) {
			t.Errorf("the hash is %v, recorded: %+v", got, h)
		}
	}
	var leases []map[string]any
	b.recorded(t, "leases.json", &leases)
	for _, l := range leases {
		got := b.ask(t, "/v3/lease/timetolive", fmt.Sprintf(`{"ID":"%s","keys":true}`, l["ID"]))
		if got["grantedTTL"] != l["grantedTTL"] || !sameSet(got["keys"], l["keys"]) {
			t.Errorf("the lease is %v, recorded: %v", got, l)
		}
	}
	if got, _ := b.ask(t, "/v3/lease/leases", `{}`)["leases"].([]any); len(got) != len(leases) {
		t.Errorf("%d leases, recorded: %d", len(got), len(leases))
	}
	b.checkPast(t)
}

func sameSet(a, b any) bool {
	set := func(v any) map[any]bool {
		m := map[any]bool{}
		list, _ := v.([]any)
		for _, e := range list {
			m[e] = true
		}
		return m
	}
	return reflect.DeepEqual(set(a), set(b))
}

// checkPast reads and watches from a revision that clients may remember, and from one that was compacted.
func (b *both) checkPast(t *testing.T) {
	t.Helper()
	var past struct {
		Compacted, Middle int64
		Then              any
		Events            [][4]any // type, key, value, revision
	}
	b.recorded(t, "history.json", &past)
	if got := b.ask(t, "/v3/kv/range", fmt.Sprintf(`{%s,"revision":%d}`, allKeys, past.Middle)); !reflect.DeepEqual(got["kvs"], past.Then) {
		t.Errorf("at revision %d the keys are %v\nrecorded: %v", past.Middle, got["kvs"], past.Then)
	}
	if got := b.ask(t, "/v3/kv/range", fmt.Sprintf(`{%s,"revision":%d}`, allKeys, past.Compacted-1)); got != nil {
		t.Errorf("revision %d was compacted, and is %v", past.Compacted-1, got)
	}
	seen := 0
	ctx, cancel := context.WithTimeout(t.Context(), server.Patience)
	defer cancel() // the client would otherwise try to resume the watch while it is being closed
	for w := range content.Connect(t, b.Endpoint).Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(past.Middle)) {
		if w.Err() != nil {
			t.Fatal(w.Err())
		}
		for _, e := range w.Events {
			text := base64.StdEncoding.EncodeToString
			got := [4]any{e.Type.String(), text(e.Kv.Key), text(e.Kv.Value), float64(e.Kv.ModRevision)}
			if seen < len(past.Events) && got != past.Events[seen] {
				t.Fatalf("event %d is %v, recorded: %v", seen, got, past.Events[seen])
			}
			seen++
		}
		if seen >= len(past.Events) {
			return
		}
	}
	t.Fatalf("the watch has ended after %d of %d events", seen, len(past.Events))
}

// checkV2 compares the tree, and the index with that of the recorded etcd and what was written since.
func (b *both) checkV2(t *testing.T, since uint64) {
	t.Helper()
	var recorded []json.RawMessage
	b.recorded(t, "v2.json", &recorded)
	var index uint64
	b.recorded(t, "v2.index", &index)
	for i, key := range []string{"/", "/_hidden"} {
		a := server.Do(t, b.Endpoint, http.MethodGet, keys.Path(key, "recursive", "true", "sorted", "true"))
		if got, want := plain(t, a.Body), plain(t, recorded[i]); !reflect.DeepEqual(got, want) {
			t.Errorf("%s is %v\nrecorded: %v", key, got, want)
		}
		if a.Index != index+since {
			t.Errorf("X-Etcd-Index %d, want %d+%d", a.Index, index, since)
		}
	}
}

// plain is JSON without the time that keys still have.
func plain(t *testing.T, text []byte) (v any) {
	t.Helper()
	text = counting.ReplaceAll(compact(t, text), nil)
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return v
}

func compact(t *testing.T, text []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := json.Compact(&b, text); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestBothAPIs: all that an etcd 3.x had of either API is served, also after a kill, goes on where it was, and is kept while
// --enable-v3=false hides it.
func TestBothAPIs(t *testing.T) {
	eachBoth(t, func(t *testing.T, b *both) {
		b.start(t, "--enable-v3")
		b.checkV2(t, 1)
		b.checkV3(t)
		b.Kill()
		b.start(t, "--enable-v3=false")
		b.checkV2(t, 2)
		if got := b.ask(t, "/v3/kv/range", "{"+allKeys+"}"); got != nil {
			t.Errorf("v3 is served: %v", got)
		}
		if err := b.Stop(); err != nil {
			t.Error(err)
		}
		b.start(t, "--enable-v3")
		b.checkV2(t, 3)
		b.checkV3(t)
		before := content.ReadV3(t, b.Endpoint, 500)
		if r, err := content.Connect(t, b.Endpoint).Put(t.Context(), "new", "1"); err != nil || r.Header.Revision != before.Revision+1 {
			t.Errorf("a put behind revision %d: %v, %v", before.Revision, r, err)
		}
	})
}

// TestDirectoryTTLAfter35: etcd 3.5 would refuse the entry, so a snapshot covers it before the answer.
func TestDirectoryTTLAfter35(t *testing.T) {
	b := &both{dir: fixtures.Unpack(t, fixtures.Etcd35Both)}
	b.start(t)
	server.Do(t, b.Endpoint, http.MethodPut, "/v2/keys/timed", "dir", "true")
	a := server.Do(t, b.Endpoint, http.MethodPut, "/v2/keys/timed", "dir", "true", "prevExist", "true", "ttl", "600")
	b.Kill()
	snapshots, err := filepath.Glob(filepath.Join(b.Dir, "member", "snap", "*.snap"))
	if !a.OK() || err != nil {
		t.Fatal(a, err)
	}
	newest, err := os.ReadFile(slices.Max(snapshots))
	if want := fmt.Appendf(nil, `"CurrentIndex":%d,`, a.Node.ModifiedIndex); err != nil || !bytes.Contains(newest, want) {
		t.Errorf("the newest snapshot lacks %s: %v", want, err)
	}
}
