package v3

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// tokenOf logs ann in at a member.
func tokenOf(t *testing.T, m *cluster.Member) string {
	t.Helper()
	a := newActors(t, m.Endpoint)
	if got := a.take(t, authStep{method: "Auth/Authenticate", request: login("ann", "annpw")}); failed(got) {
		t.Fatalf("%s: %s", m, got)
	}
	return a.tokens["ann"]
}

// readWith returns a member's answer to a read with a token.
func readWith(t *testing.T, m *cluster.Member, token string) string {
	t.Helper()
	a := newActors(t, m.Endpoint)
	a.tokens["ann"] = token
	return a.take(t, authStep{who: "ann", method: "KV/Range", request: ranged("a/1", "")})
}

// TestTokensAfterBackup: each member's tokens are good at all others, although a backup has moved the
// index in one database. That holds beside the last release, and after its upgrade.
func TestTokensAfterBackup(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := besideRelease(t, cluster.Options{Direct: true, Args: []string{cheap}})
	old := c.Members()[0]
	protect(t, content.Connect(t, old.Endpoint))
	check := func() {
		for _, from := range c.Members() {
			old.MustPut("/k", "v")
			server.Pando(t, "--endpoints", old.Endpoint, "--username", "root:rootpw", "backup", t.TempDir())
			token := tokenOf(t, from)
			for _, to := range c.Members() {
				if got := readWith(t, to, token); failed(got) {
					t.Errorf("the token of %s at %s: %s", from, to, got)
				}
			}
		}
	}
	check()
	before := tokenOf(t, old)
	old.Stop()
	old.Become(cluster.Binary{})
	old.Start()
	c.AwaitLeader()
	check()
	if got := readWith(t, c.Members()[1], before); failed(got) {
		t.Errorf("a token from before the upgrade: %s", got)
	}
}

// TestNewPasswordInSnapshot: a token ends at a member that never sees the entry with the new password.
func TestNewPasswordInSnapshot(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := threeOnNetwork(t, cheap, "--snapshot-count", "100")
	leader := c.AwaitLeader()
	late := c.Without(leader)[0]
	protect(t, content.Connect(t, leader.Endpoint))
	token := tokenOf(t, late)
	disconnect(c, late)
	root := content.ConnectWith(t, clientv3.Config{Endpoints: []string{leader.Endpoint}, Username: "root", Password: "rootpw"})
	writeMany(t, root, beyondMemory)
	if _, err := root.UserChangePassword(t.Context(), "ann", "annpw"); err != nil {
		t.Fatal(err)
	}
	writeMany(t, root, 300)
	c.Heal()
	late.AwaitLog("installed a snapshot")
	if got := readWith(t, late, tokenOf(t, late)); failed(got) {
		t.Errorf("a new token: %s", got)
	}
	if got := readWith(t, late, token); !strings.Contains(got, "invalid auth token") {
		t.Errorf("the old token: %s", got)
	}
}

// replayAfter runs work on a server, and then takes its database back to the time before: the next
// server finds that work in the log alone.
func replayAfter(t *testing.T, o server.Options, work func(*server.Server)) (dir string) {
	t.Helper()
	s := server.Start(t, o)
	protect(t, connect(t, s))
	s.Kill() // enabling authentication has committed the database
	file := filepath.Join(s.Dir, "member", "snap", "db")
	before, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	o.Dir = s.Dir
	s = server.Start(t, o)
	work(s)
	s.Kill()
	snapshots, err := filepath.Glob(filepath.Join(filepath.Dir(file), "*.snap"))
	for _, name := range snapshots {
		err = errors.Join(err, os.Remove(name))
	}
	if err := errors.Join(err, os.WriteFile(file, before, 0o600)); err != nil {
		t.Fatal(err)
	}
	return s.Dir
}

func logsIn(t *testing.T, s *server.Server, name, password string) bool {
	return !failed(newActors(t, s.Endpoint).take(t, authStep{method: "Auth/Authenticate", request: login(name, password)}))
}

// TestNoEmptyPasswordByReplay: no program reads a new password, or the change to none, as the empty one.
func TestNoEmptyPasswordByReplay(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd"))
	t.Parallel()
	for _, c := range []struct{ writer, reader string }{{"", "etcd"}, {server.Release(t, "1.0.0"), ""}} {
		dir := replayAfter(t, server.Options{Binary: c.writer, Args: []string{cheap}}, func(s *server.Server) {
			root, ctx := as(t, s, "root"), t.Context()
			if err := errors.Join(second(root.UserAdd(ctx, "bob", "bobpw")), second(root.UserChangePassword(ctx, "ann", "")),
				second(root.UserChangePassword(ctx, "root", "new"))); err != nil {
				t.Fatal(err)
			}
		})
		s := server.Start(t, server.Options{Binary: c.reader, Dir: dir, Args: []string{cheap, "--enable-v2"}})
		for _, name := range []string{"ann", "bob", "root"} {
			if logsIn(t, s, name, "") {
				t.Errorf("%+v: %s has the empty password", c, name)
			}
		}
		if logsIn(t, s, "ann", "annpw") || c.reader != "etcd" && !logsIn(t, s, "root", "new") {
			t.Errorf("%+v: the passwords have not changed", c)
		}
	}
}

// TestOddUsersOfEtcd: the names and passwords that etcd 3.4 takes work after a takeover, from its log
// and then from the database.
func TestOddUsersOfEtcd(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd", "etcdctl"))
	t.Parallel()
	const name, password, role = "j\xf6rg", "gr\xfc\xdf", "b\xfcro"
	long := strings.Repeat("long", 25)
	run := func(s *server.Server, user string, args ...string) string {
		return server.RealEtcdctl(t, "3", append([]string{"--endpoints", s.Endpoint, "--user", user}, args...)...)
	}
	dir := replayAfter(t, server.Options{Binary: "etcd", Args: []string{cheap, "--enable-v2"}}, func(s *server.Server) {
		run(s, "root:rootpw", "user", "add", name+":"+password)
		run(s, "root:rootpw", "role", "add", role)
		run(s, "root:rootpw", "role", "grant-permission", role, "readwrite", "k")
		run(s, "root:rootpw", "user", "grant-role", name, role)
		run(s, name+":"+password, "put", "k", "0")
		root, ctx := as(t, s, "root"), t.Context()
		if err := errors.Join(second(root.UserAdd(ctx, "long", long)), second(root.UserAdd(ctx, "empty", "")),
			second(root.UserChangePassword(ctx, "ann", ""))); err != nil {
			t.Fatal(err)
		}
	})
	for round := range 2 {
		s := start(t, dir, cheap)
		if got := run(s, name+":"+password, "put", "--prev-kv", "k", fmt.Sprint(round+1)); !strings.Contains(got, fmt.Sprint("k\n", round)) {
			t.Errorf("the put says %q", got)
		}
		if got := run(s, "root:rootpw", "user", "get", name); !strings.Contains(got, role) {
			t.Errorf("the user is %q", got)
		}
		for name, password := range map[string]string{"long": long, "empty": "", "ann": ""} {
			if !logsIn(t, s, name, password) {
				t.Errorf("%s cannot log in", name)
			}
		}
		s.Kill()
	}
}
