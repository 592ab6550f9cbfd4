//go:build long

package past

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"pando/client"
	"pando/test/harness/server"
)

// The web page undoes a whole transaction, and knows only the index of one of its writes.
func TestEachWriteLeadsToItsWholeTransaction(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--snapshot-count=3"}})
	u := connect(t, s.Endpoint)
	want := func(dir string, write, before uint64, keys ...string) {
		t.Helper()
		var response struct {
			Past struct {
				Index  uint64
				Next64 [][]byte
			}
		}
		url := fmt.Sprint(s.Endpoint, "/v2/past/keys", dir, "?next=true&recursive=true&countKeys=true&index=", write-1)
		_, body, err := server.Fetch(http.DefaultClient, "GET", url, "")
		u.ok(nil, err)
		u.ok(nil, json.Unmarshal([]byte(body), &response))
		if got := fmt.Sprintf("%q", response.Past.Next64); response.Past.Index != before || got != fmt.Sprintf("%q", keys) {
			t.Fatalf("write %d below %s has %s after %d, want %q after %d", write, dir, got, response.Past.Index, keys, before)
		}
	}
	var starts []uint64
	for range 10 {
		start := u.set("/r/old", "v")
		server.Do(t, s.Endpoint, "GET", "/v2/past?ago=0s")
		server.Do(t, s.Endpoint, "PUT", "/v2/keys/r/old", "prevValue", "wrong") // an entry without an index
		u.ok(u.v2.Txn(u.ctx, client.Op{Method: "DELETE", Key: "/r/old"}, client.Op{Method: "PUT", Key: "/elsewhere/\xff"},
			client.Op{Method: "PUT", Key: "/r/new"}))
		starts = append(starts, start)
	}
	for range 2 {
		for _, start := range starts {
			want("/", start, start-1, "/r/old")
			for write := start + 1; write <= start+3; write++ {
				want("/", write, start, "/r/old", "/elsewhere/\xff", "/r/new")
				want("/r", write, start, "/r/old", "/r/new")
			}
		}
		want("/elsewhere", starts[0]+1, starts[0], "/elsewhere/\xff") // which did not exist yet
		u.ok(nil, s.Stop())
		s = server.Start(t, server.Options{Dir: s.Dir})
	}
}
