package rules

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/internal/security/policy"
	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/managed"
	"pando/test/harness/manual"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// exampleFile returns the file that the reference shows.
func exampleFile(t *testing.T) string { return manual.Block(t, "access-file") }

// startLocked starts a server with passwords in both APIs. Their roots have the passwords two and three.
func startLocked(t *testing.T, flags ...string) *server.Server {
	s := server.Start(t, server.Options{Args: append(flags, "--enable-v3", "--bcrypt-cost=4")})
	clitest.Run(t, s, "--v3 user add root:three", "user add root:two", "--v3 auth enable", "-u root:three auth enable")
	return s
}

func wantOutput(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestTheExampleOfTheReference(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s, text := startLocked(t, "--self"), exampleFile(t)
	file := clitest.Saved(t, text)
	clitest.Says(t, 1, clitest.At(s.Endpoint, "-u root:two auth import "+file), "changes v3", "a root of v3", "the same password")
	clitest.Says(t, 1, clitest.At(s.Endpoint, "-u root:three auth import "+file), "changes v2", "a root of v2", "the same password")
	clitest.Run(t, s, "-u root:two set /_self/10.0.0.7/db /prod/db")
	server.Send(t, "PUT", s.Endpoint+"/v2/auth/users/root", `{"user":"root","password":"three"}`, "Authorization", server.BasicAuth("root:two"))

	planned := clitest.Run(t, s, "-u root:three auth import --dry-run "+file)
	if !strings.Contains(planned, "+ v3 role db: write /prod/db/*\n") {
		t.Errorf("the dry run prints\n%s", planned)
	}
	wantOutput(t, clitest.Run(t, s, "-u root:three auth import "+file), planned)
	windows := "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
	wantOutput(t, clitest.Run(t, s, "-u root:three auth import --prune "+clitest.Saved(t, windows)), "")
	wantOutput(t, clitest.Run(t, s, "-u root:three auth export"),
		"# /v2/self shows /prod/db to 10.0.0.7.\n"+strings.Replace(text, "  legacy:", "  guest: {}\n  legacy:", 1))
	wantOutput(t, clitest.Run(t, s, "-u root:three auth who /prod/db/url"), manual.Block(t, "access-rows"))
	if history := clitest.Run(t, s, "-u root:three history"); !strings.Contains(strings.Join(strings.Fields(history), " "), "v3 root 127.0.0.1 default role-add db") {
		t.Errorf("the history does not name the caller:\n%s", history)
	}

	// A new user has no password, and is no root.
	clitest.Says(t, 1, clitest.At(s.Endpoint, "-u dba:x auth export"), "Insufficient credentials")
	server.Send(t, "PUT", s.Endpoint+"/v2/auth/users/dba", `{"user":"dba","password":"pw"}`, "Authorization", server.BasicAuth("root:three"))
	clitest.Run(t, s, "-u root:three auth import --prune "+file, "-u dba:pw set /prod/db/url x")
	for _, line := range []string{"auth who /prod/db/url", "auth export", "auth import --dry-run " + file} {
		clitest.Says(t, 1, clitest.At(s.Endpoint, "-u dba:pw "+line), "Insufficient credentials")
	}
}

func TestAnImportNeverOpensAnAPI(t *testing.T) {
	need.Long(t)
	t.Parallel()
	file := clitest.Saved(t, exampleFile(t))
	withoutV3 := server.Start(t, server.Options{})
	if out := clitest.Run(t, withoutV3, "auth import "+file); strings.Contains(out, "v3") {
		t.Errorf("v3 has not been used, but the import prints\n%s", out)
	}
	if export := clitest.Run(t, withoutV3, "auth export"); !strings.HasSuffix(export, exampleFile(t)) || !strings.Contains(export, "# v3 has not been used") {
		t.Errorf("the export is\n%s", export)
	}
	if _, said, err := clitest.Try(t, withoutV3.Endpoint, "auth import "+clitest.Saved(t, "roles: {r: {read: [/a, /b*]}}")); err != nil || said != "" {
		t.Errorf("a file without sections gives %v: %s", err, said)
	}

	withoutV2 := server.Start(t, server.Options{Args: []string{"--enable-v2=false"}})
	clitest.Run(t, withoutV2, "--v3 set /k v")
	out, said, err := clitest.Try(t, withoutV2.Endpoint, "auth import "+file)
	if err != nil || strings.Contains(out, "v2") || !strings.Contains(out, "+ v3 user dba") || !strings.Contains(said, "v2 is off") {
		t.Errorf("v2 is off, and the import prints\n%s%s%v", out, said, err)
	}
}

func TestAnImportKeepsItsCaller(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Start(t, 1)[0], t.TempDir()
	for _, name := range []string{"ci", "app"} {
		m.Pando(t, "cert", name, "--out", dir, "--allow", "/"+name+"/", "--data-dir", m.Dir)
	}
	m.Pando(t, "auth", "import", clitest.Saved(t, "users: {ci: [root]}"))
	as := func(name, line string) []string {
		in := func(file string) string { return filepath.Join(dir, file) }
		return append([]string{"--ca-file", in("ca.crt"), "--cert-file", in(name + ".crt"), "--key-file", in(name + ".key")}, clitest.At(m.Endpoint, line)...)
	}
	clitest.Says(t, 1, as("ci", "auth import "+clitest.Saved(t, "users: {ci: {v2: [root]}}")), "takes the role root in v3 from ci")
	clitest.Says(t, 1, as("ci", "auth import --prune --force "+clitest.Saved(t, "users: {app: []}")), "would remove ci")
	clitest.Says(t, 0, as("app", "set /app/k v"), "v")

	clitest.Says(t, 0, as("ci", "auth import --prune "+clitest.Saved(t, "roles: {cert-app: {}}\nusers: {ci: [root]}")), "- v2 user app\n", "- v3 user app\n")
	m.Pando(t, "auth", "import", clitest.Saved(t, "users: {app: [root]}"))
	if out, status := server.TryPando(t, as("app", "get /app/k")...); status == 0 {
		t.Errorf("a pruned holder's certificate has the rights of the next user of its name: %s", out)
	}
}

func TestAnImportEndsWithItsCallersRole(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for api, root := range map[string]string{"v2": "-u root:two", "v3": "--v3 -u root:three"} {
		s, file := startLocked(t), manyRoles(t, api)
		clitest.Run(t, s, root+" user add admin:pw", root+" user grant admin --roles root")
		running := clitest.Launch(t, clitest.At(s.Endpoint, "-u admin:pw auth import "+file)...)
		server.Eventually(t, "the import has begun", func() error {
			_, _, err := clitest.Try(t, s.Endpoint, root+" role get r00000")
			return err
		})
		clitest.Run(t, s, root+" user revoke admin --roles root")
		roles := clitest.Run(t, s, root+" role list")
		running.Exits(t, 1, "stopped after", "a root of "+api)
		wantOutput(t, clitest.Run(t, s, root+" role list"), roles)
	}
}

// manyRoles returns a file whose import lasts far longer than a few requests.
func manyRoles(t *testing.T, api string) string {
	lines := []string{"roles:"}
	for i := range policy.MaxEntries {
		lines = append(lines, fmt.Sprintf("  r%05d: {%s: {}}", i, api))
	}
	return clitest.Saved(t, strings.Join(lines, "\n"))
}

// A distant follower's writes lose each race with the leader's changes of the rules.
func TestALongImportLetsOtherWritesThrough(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Steady: true})
	leader, follower := c.AwaitLeader(), c.Members()[0]
	c.Delay(follower, leader, 50*time.Millisecond)
	server.Pando(t, clitest.At(leader.Endpoint, "--v3 set /k v")...)
	var keys []string
	for i := range 20_000 {
		keys = append(keys, fmt.Sprintf("/k%05d", i))
	}
	file := clitest.Saved(t, "roles: {wide: {v3: {read: ["+strings.Join(keys, ", ")+"]}}}")
	running := clitest.Launch(t, clitest.At(leader.Endpoint, "--no-sync auth import "+file)...)
	server.Eventually(t, "the import has begun", func() error {
		_, _, err := clitest.Try(t, leader.Endpoint, "--v3 role get wide")
		return err
	})
	for range 3 {
		server.Put(t, follower.Endpoint, "/k", "v")
	}
	if !running.Running() {
		t.Errorf("the writes have waited for the end of the import: %.200s", running.Log())
	}
	running.Kill()
}

func TestBadFilesAreRefused(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	before := clitest.Run(t, s, "auth export")
	const good = "roles:\n  ok: {read: [/a/]}\n"
	for text, want := range map[string]string{
		"":                             "nothing in it",
		good + "  ok: {}\n":            `line 3: "ok" is given twice (line 2)`,
		good + "  r: {write: [/a/]}\n": `line 3: the role r has the unknown field "write"`,
		good + "  r: {read: /a/}\n":    "line 3: read needs a list",
		good + "  r: {read: ['']}\n":   "line 3: role r: a path is empty",
		good + "  r:\n    read:\n      - /a/\n        /b/\n": `line 5: "/a/ /b/" would be one path`,
		good + "  q: {read: ['a *']}\n  r: {read: [*]}\n":    "line 4: did not find expected alphabetic or numeric character. If a value begins with * or &, put the value into quotes",
		good + "  root: {}\n":                                "line 3: role root: a file cannot change root",
		good + "users:\n  - ann\n":                           "line 3: users has to have a line NAME",
		good + "users:\n  ann:\n":                            "line 4: ann needs a list",
		good + "users:\n  ann: [okay]\n":                     "user ann: the role okay is neither in the file nor in v2",
		good + "---\nusers: {}\n":                            "a second document",
		good + "#" + strings.Repeat("x", policy.MaxBytes):    "at most 8 MiB",
		"roles: {a: {read: [&x " + strings.Repeat("x", 30_000) + strings.Repeat(", *x", 300) + "]}}": "at most 8 MiB",
	} {
		clitest.Says(t, 1, clitest.At(s.Endpoint, "auth import "+clitest.Saved(t, text)), want)
	}
	for _, c := range []struct {
		query, body string
		status      int
	}{
		{"?dry-run=true", `{"roles":{"r":{}}}`, 400},
		{"?dryRun=maybe", `{"roles":{"r":{}}}`, 400},
		{"", `{"roles":{"r":{}}}` + strings.Repeat(" ", policy.MaxBytes), 413},
		{"", `{"roles":{"r":{"read":` + strings.Repeat("[", 1<<20), 400},
	} {
		status, text, err := server.Fetch(http.DefaultClient, "PUT", s.Endpoint+"/v2/access"+c.query, c.body)
		if status != c.status || !strings.Contains(text, `"message"`) {
			t.Errorf("%s %.40s: %d %s %v", c.query, c.body, status, text, err)
		}
	}
	wantOutput(t, clitest.Run(t, s, "auth export"), before)
}

func TestEtcdLacksTheRoute(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd"))
	t.Parallel()
	s, file := server.Start(t, server.Options{Binary: "etcd"}), clitest.Saved(t, exampleFile(t))
	for _, line := range []string{"auth who /k", "auth export", "auth import " + file} {
		clitest.Says(t, 1, clitest.At(s.Endpoint, line), "needs a member that runs Pando 1.14 or later")
	}
}
