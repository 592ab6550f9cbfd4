//go:build long

package etcd34

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/keys"
	"pando/test/harness/server"
)

// etcd 3.4 and the last release go on with a snapshot whose history was cut by its bytes, even to one
// event, and has refreshes without values.
func TestSnapshotWithShortHistory(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("x", 10_000)
	for _, bytes := range []string{"1", "100000"} {
		pando := server.Start(t, server.Options{Args: []string{"--snapshot-count=20", "--event-history-bytes", bytes}})
		var written []uint64
		for range 40 {
			written = append(written, server.Put(t, pando.Endpoint, "/k", value).Index)
			server.Do(t, pando.Endpoint, http.MethodPut, keys.Path("/k"), "refresh", "true", "ttl", "3600")
		}
		stop(t, pando)
		for _, binary := range []string{etcd, server.LastRelease(t)} {
			o := server.Options{Binary: binary, Dir: copied(t, pando.Dir), Args: v2}
			if binary == etcd {
				writeBackend(t, o.Dir)
			}
			s, served := server.Start(t, o), 0
			for i, index := range append(written, server.Put(t, s.Endpoint, "/k", value).Index) {
				a := server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/k", "wait", "true", "waitIndex", fmt.Sprint(index)))
				if i > 0 && a.OK() && a.Node.ModifiedIndex == index && a.Node.Value == value {
					served++
				} else if a.ErrorCode != 401 || served > 0 {
					t.Fatalf("%s, %s bytes, index %d: %.200s", binary, bytes, index, a)
				}
			}
			if served == 0 || bytes != "1" && served < 5 {
				t.Errorf("%s, %s bytes: only %d events are served", binary, bytes, served)
			}
			stop(t, s)
		}
	}
}
