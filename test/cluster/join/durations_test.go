//go:build long

package join

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/managed"
)

// TestDaysAndWeeksEverywhere is here because only a self-managed member has every command and route.
func TestDaysAndWeeksEverywhere(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1, "--undo-time", "7d", "--replace-after", "1w")[0]
	m.Token(t, "--ttl", "2w")
	if out := m.Pando(t, "--timeout", "1d", "--total-timeout", "1 week", "-o", "json", "set", "--ttl", "1d", "/k", "v"); !strings.Contains(out, `"ttl":86`) {
		t.Errorf("set: %s", out)
	}
	for _, path := range []string{"/v2/past?ago=0d", "/v2/history?since=2w", "/v2/keys/k?wait=true&waitIndex=1&waitTimeout=1d"} {
		expect(t, http.StatusOK, managed.HTTP(t, m.Root(t)), http.MethodGet, m.Endpoint+path, "")
	}
}
