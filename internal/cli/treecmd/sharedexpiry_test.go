package treecmd_test

import (
	"encoding/json"
	"strings"
	"testing"

	"pando/client"
	"pando/internal/cli/account"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// wantTTLs checks a flat export. want has each key's TTL in minutes, rounded up.
func wantTTLs(t *testing.T, s *server.Server, arguments string, want map[string]int) {
	t.Helper()
	var entries []struct {
		Key string
		Dir bool
		TTL int
	}
	must.Succeed(t, json.Unmarshal([]byte(clitest.Run(t, s, "export --format flat "+arguments)), &entries))
	got := map[string]int{}
	for _, e := range entries {
		got[e.Key] = (e.TTL + 59) / 60
	}
	for key, minutes := range want {
		if left, found := got[key]; !found || left != minutes {
			t.Errorf("export %s: %s has %d minutes left (listed: %t), want %d", arguments, key, left, found, minutes)
		}
	}
}

func TestASharedKeyKeepsItsExpiry(t *testing.T) {
	need.Long(t)
	t.Setenv("VISUAL", "true")
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "share /s", "set /s/plain 1", "set --v3 --ttl 10m /s/lease 1", "set --ttl 20m /s/ttl 1",
		"mkdir --ttl 30m /s/dir", "set --v3 /s/dir/sub/k 1", "set --ttl 40m /apart 1", "set --v3 /apart 1")
	wantTTLs(t, s, "/s", map[string]int{"/s/plain": 0, "/s/lease": 10, "/s/ttl": 20})
	wantTTLs(t, s, "/s/lease", map[string]int{"/s/lease": 10})
	wantTTLs(t, s, "--v3 /", map[string]int{"/s/plain": 0, "/s/lease": 10, "/s/ttl": 20, "/s/dir/sub/k": 30, "/apart": 0})
	wantTTLs(t, s, "--v3 /s/dir/sub", map[string]int{"/s/dir/sub/k": 30})
	wantTTLs(t, s, "--v3 --at 0s /s", map[string]int{"/s/plain": 0, "/s/ttl": 20})
	clitest.Says(t, 0, clitest.At(s.Endpoint, "export --format yaml /s/"), "3 keys would be permanent")

	for line, want := range map[string]string{
		"cp /s/lease /s/new": "Add --v3", "mv -r /s /new": "Add --v3", "edit /s/lease": "Add --v3",
		"mv --v3 /s/ttl /new": "Omit --v3", "cp --v3 -r --atomic /s /new": "Omit --v3", "edit --v3 /s/dir/sub/k": "Omit --v3",
	} {
		clitest.Says(t, 4, clitest.At(s.Endpoint, line), want)
	}
	for _, api := range []string{"", "--v3 "} {
		if keys := clitest.Run(t, s, "ls -r "+api+"/"); strings.Contains(keys, "new") {
			t.Errorf("want no copy after the refusals:\n%s", keys)
		}
	}
	clitest.Run(t, s, "cp /s/ttl /s/a", "cp --v3 /s/lease /s/b", "edit /s/plain", "mv --v3 /s/plain /s/c", "mv -r /s/dir /s/d")
}

func TestASharedKeyKeepsItsExpiryForARestrictedUser(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	clitest.Run(t, s, "share /s", "set --v3 --ttl 10m /s/_lease 1", "set --v3 --ttl 10m /s/lease 1", "set --ttl 20m /s/_ttl 1")
	v2, v3 := account.RegistryOf(clitest.SpaceOf(t, s, false, "root")), account.RegistryOf(clitest.SpaceOf(t, s, true, "root"))
	addUser(t, v2, "both", "/s/*")
	addUser(t, v3, "both", "/s/*")
	addUser(t, v2, "only2", "/s/*")
	addUser(t, v3, "only3", "/s/*")
	enableAuth(t, v3, v2)
	wantTTLs(t, s, "-u both:pw /s/", map[string]int{"/s/lease": 10})
	wantTTLs(t, s, "-u both:pw --v3 /s/", map[string]int{"/s/_lease": 10, "/s/_ttl": 20})
	clitest.Says(t, 4, clitest.At(s.Endpoint, "-u both:pw cp /s/_lease /s/new"), "Add --v3")
	clitest.Says(t, 4, clitest.At(s.Endpoint, "-u only2:pw export /s/"), "/s/lease is shared and has a lease")
	clitest.Says(t, 4, clitest.At(s.Endpoint, "-u only3:pw export --v3 /s/"), "cannot tell which shared keys have a TTL")
}

// addUser adds a user with the password "pw", who may read and write what a pattern covers.
func addUser(t *testing.T, accounts account.Registry, name, pattern string) {
	t.Helper()
	ctx, rights := t.Context(), []string{pattern}
	must.Succeed(t, accounts.AddRole(ctx, name))
	must.Succeed(t, accounts.GrantRole(ctx, name, client.Grants{Read: rights, Write: rights}))
	must.Succeed(t, accounts.AddUser(ctx, name, "pw"))
	must.Succeed(t, accounts.GrantUser(ctx, name, []string{name}))
}

func enableAuth(t *testing.T, apis ...account.Registry) {
	t.Helper()
	for _, accounts := range apis {
		must.Succeed(t, accounts.AddUser(t.Context(), "root", "pw"))
		must.Succeed(t, accounts.AddRole(t.Context(), "guest"))
	}
	for _, accounts := range apis {
		must.Succeed(t, accounts.EnableAuth(t.Context()))
	}
}
