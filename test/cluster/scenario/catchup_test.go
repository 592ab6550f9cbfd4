//go:build long

package scenario

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/cluster"
)

// briefRequests has a member that does not serve give up on a request soon.
var briefRequests = []string{"--request-timeout", "200"}

// reads are the ways to read from a member. A request with a body is a POST.
var reads = map[string]string{
	"/v2/keys/k":               "",
	"/v2/keys/?recursive=true": "",
	"/v2/keys/k?wait=true":     "",
	"/v2/raw/k":                "",
	"/v2/raw/k?wait=true":      "",
	"/v2/past/keys/k?index=1":  "",
	"/v2/snapshot":             "",
	"/v2/shares":               "",
	"/v2/history":              "",
	"/v2/stats/directories":    "",
	"/v2/auth/enable":          "",
	"/v2/auth/users":           "",
	"/v2/txn":                  `{"ops":[{"method":"GET","key":"/k"}]}`,
	"/v3/kv/range":             `{"key":"aw==","serializable":true}`,
	"/v3/kv/txn":               `{"success":[{"requestRange":{"key":"aw==","serializable":true}}]}`,
	"/v3/lease/leases":         `{}`,
	"/v3/auth/status":          `{}`,
	"/v3/maintenance/status":   `{}`,
	"/v3/maintenance/hashkv":   `{}`,
	"/v3/election/leader":      `{"name":"aw=="}`,
}

// servesNothing demands that a member fails every read, and still says that it is alive.
func servesNothing(t *testing.T, m *cluster.Member) {
	t.Helper()
	m.AwaitLog("this member does not serve keys yet")
	for target, body := range reads {
		method := http.MethodGet
		if body != "" {
			method = http.MethodPost
		}
		r, err := m.Request(cluster.Patience, method, target, body)
		if err != nil || r.Status < http.StatusInternalServerError {
			t.Errorf("%s: %v, %v", target, r, err)
		}
	}
	for _, target := range []string{"/livez", "/version", "/v2/members"} {
		r, err := m.Request(cluster.Patience, http.MethodGet, target, "")
		if err != nil || r.Status != http.StatusOK {
			t.Errorf("%s: %v, %v", target, r, err)
		}
	}
}

// Without a quorum, a member with data answers plain reads. A member with an empty disk does not,
// because its clients would take "Key not found" for the truth.
func TestOnlyAMemberWithDataAnswersWithoutALeader(t *testing.T) {
	c := pandos(t, 3)
	emptied, survivor := c.Members()[0], c.Members()[1]
	survivor.MustPut("/k", "1")
	survivor.AwaitLog("published")
	for _, m := range c.Members() {
		m.Stop()
	}
	emptied.Wipe()
	for range 2 { // at its second start, the member finds the entries that it made of --initial-cluster
		emptied.Launch(append(briefRequests, "--repair=false")...)
		servesNothing(t, emptied)
		emptied.Stop()
	}

	survivor.Launch()
	c.Await("a plain read", cluster.Patience, func() error {
		r, err := survivor.Request(cluster.Patience, http.MethodGet, "/v2/keys/k", "")
		if err == nil && !strings.Contains(r.String(), `"value":"1"`) {
			return fmt.Errorf("the answer is %v", r)
		}
		return err
	})
}
