//go:build long

package hostile

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/server"
)

// TestNoTransactionEndsAContainer: the server lives with a full tree, and replays its log.
func TestNoTransactionEndsAContainer(t *testing.T) {
	o := server.Options{Binary: contained(t, 64), Dir: t.TempDir()}
	s := server.Start(t, o)
	large, deep := strings.Repeat(`v\n`, 400<<10), "/small"+strings.Repeat("/d", 250)
	server.Put(t, s.Endpoint, "/greedy/k", large)
	fillUp(t, s.Endpoint)
	op := func(method, key, more string) string {
		return fmt.Sprintf(`{"method":%q,"key":%q%s},`, method, key, more)
	}
	for i, load := range []struct {
		ops               string
		clients, requests int
	}{
		{strings.Repeat(op("PUT", "/k", ""), 128), 100, 15},
		{strings.Repeat(op("GET", "/greedy/k", ""), 32), 8, 1},
		{op("PUT", "/greedy/k", `,"value":"`+large+`"`), 16, 8},
		{strings.Repeat(op("PUT", deep, "")+op("DELETE", "/small", `,"recursive":true`), 64), 32, 5},
		{strings.Repeat(op("PUT", deep, "")+op("GET", "/small", ""), 64), 32, 5},
	} {
		var sending sync.WaitGroup
		body := `{"ops":[` + strings.TrimSuffix(load.ops, ",") + "]}"
		send := func() int { return discard(http.DefaultClient, "POST", s.Endpoint+"/v2/txn", "", body) }
		if status := send(); status != http.StatusOK {
			t.Errorf("load %d: alone it gets %d", i, status)
		}
		for range load.clients {
			sending.Go(func() {
				for range load.requests {
					send()
				}
			})
		}
		sending.Wait()
		t.Logf("load %d: %d MiB of heap and stacks", i, s.Memory("RssAnon")>>20)
		server.Put(t, s.Endpoint, "/service/leader", "one")
		s.Kill()
		s = server.Start(t, o)
	}
}
