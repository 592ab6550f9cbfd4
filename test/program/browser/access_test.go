//go:build long

package browser

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// startWithShare starts a server that has the same keys and a root in both APIs, and no guest.
func startWithShare(t *testing.T) *server.Server {
	s, c := start(t, "--bcrypt-cost=4")
	server.Send(t, "PUT", s.Endpoint+"/v2/shares/shared", "")
	for _, key := range strings.Fields("/app/a /app/x /apple /cfg/one /cfg/two /svc/web1 /other/y") {
		put(t, c, key, "value", "value of "+key)
		put3(t, s.Endpoint, 0, key, "value of "+key)
	}
	enablePasswords(t, s.Endpoint)
	return s
}

// enablePasswords gives both APIs a root, and no guest.
func enablePasswords(t *testing.T, endpoint string) {
	enablePasswords3(t, endpoint)
	askAuth(t, endpoint, "PUT", "/users/root", `{"user":"root","password":"r"}`)
	askAuth(t, endpoint, "PUT", "/enable", "")
	askAuth(t, endpoint, "DELETE", "/roles/guest", "")
}

func TestAccess(t *testing.T) {
	t.Parallel()
	for _, api := range []string{"v2", "v3"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			s := startWithShare(t)
			walk(t, "access.js", s.Endpoint, api)
			s.AwaitLog(t, "wrong user name or password")
		})
	}
}

func TestAccessIsCurrent(t *testing.T) {
	t.Parallel()
	s, _ := start(t, "--bcrypt-cost=4")
	put3(t, s.Endpoint, 0, "/a", "1")
	walk(t, "whocan.js", s.Endpoint)
}

func TestSessionsAndRefusals(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		endpoint, control := startControlled(t, "--bcrypt-cost=4")
		server.Put(t, endpoint, "/app/x", "value of /app/x")
		put3(t, endpoint, 0, "/app/x", "value of /app/x")
		enablePasswords(t, endpoint)
		walk(t, "sessions.js", endpoint, api, control)
	})
}

func TestRolesChangeDuringARequest(t *testing.T) {
	t.Parallel()
	key := t.TempDir() + "/key"
	must.Succeed(t, os.WriteFile(key, []byte("secret"), 0o600))
	s, _ := start(t, "--bcrypt-cost=4", "--auth-token=jwt,sign-method=HS256,ttl=1h,priv-key="+key)
	put3(t, s.Endpoint, 0, "/k", "old")
	enablePasswords3(t, s.Endpoint)
	walk(t, "overtaken.js", s.Endpoint)
}

func TestKeysOnALease(t *testing.T) {
	t.Parallel()
	const lease = 1<<62 + 1 // which JavaScript's numbers cannot hold
	s, _ := start(t, "--bcrypt-cost=4", "--max-txn-ops=1000")
	ask3(t, s.Endpoint, "lease/grant", map[string]any{"TTL": 3600, "ID": lease})
	for dir := range 10 {
		var pairs []string
		for i := range 1000 {
			pairs = append(pairs, fmt.Sprintf("/%d/%03d", dir, i), "")
		}
		put3(t, s.Endpoint, lease, pairs...)
	}
	enablePasswords3(t, s.Endpoint)
	walk(t, "lease.js", s.Endpoint)
	expectNoWarning(t, s, "permission denied")
}

// expectNoWarning stops the server, so that its log is complete.
func expectNoWarning(t *testing.T, s *server.Server, text string) {
	t.Helper()
	must.Succeed(t, s.Stop())
	if strings.Contains(s.Log(), text) {
		t.Errorf("the page has left the warning %q", text)
	}
}
