//go:build long

package fault

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/server"
)

// No request of a single server waits in a sync itself. So the write that begins a sync times out
// while that sync hangs, and reads are answered.
func TestSingleServerRespondsWhileASyncHangs(t *testing.T) {
	for _, write := range []struct{ api, method, path, body string }{
		{"v2", http.MethodPut, "/v2/keys/k?value=new", ""},
		{"v3", http.MethodPost, "/v3/kv/put", `{"key":"aw=="}`},
	} {
		t.Run(write.api, func(t *testing.T) {
			t.Parallel()
			m := cluster.Start(t, cluster.Options{Size: 1, Args: []string{"--request-timeout=1s"}}).AwaitLeader()
			send := func() (string, error) {
				return server.FetchOK(server.HTTPClient(nil), write.method, m.Endpoint+write.path, write.body)
			}
			isWritten := func() error {
				_, err := send()
				return err
			}
			server.Eventually(t, "a first write", isWritten)
			server.Eventually(t, "the key to read is written", func() error {
				_, err := m.Put("/read", "value")
				return err
			})

			heal := m.DelaySyncs(time.Hour)
			if body, err := send(); err == nil || !strings.Contains(err.Error(), "request timed out") {
				t.Fatalf("the write that began the sync: %s, %v", body, err)
			}
			if a := server.Do(t, m.Endpoint, http.MethodGet, keys.Path("/read")); !a.OK() {
				t.Errorf("a read during the sync: %v", a)
			}
			heal()
			server.Eventually(t, "a write after the sync", isWritten)
		})
	}
}
