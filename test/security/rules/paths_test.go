package rules

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/internal/security/policy"
	"pando/test/harness/clitest"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// writable returns which of four keys around /prod/web a holder of a certificate can write in each API.
func writable(t *testing.T, m *managed.Member, dir, name string) (inV2, inV3 string) {
	c := managed.HTTP(t, managed.TLS(t, dir, name))
	var v2, v3 []string
	for _, key := range []string{"web", "web/k", "web-1", "webhooks/secret"} {
		status, _, err := server.Fetch(c, http.MethodPut, m.Endpoint+"/v2/keys/prod/"+key+"?dir=true", "")
		must.Succeed(t, err)
		if status != http.StatusUnauthorized {
			v2 = append(v2, key)
		}
		put := fmt.Sprintf(`{"key":%q}`, base64.StdEncoding.EncodeToString([]byte("/prod/"+key)))
		if _, err := server.FetchOK(c, http.MethodPost, m.Endpoint+"/v3/kv/put", put); err == nil {
			v3 = append(v3, key)
		}
	}
	return strings.Join(v2, " "), strings.Join(v3, " ")
}

const allFour = "web web/k web-1 webhooks/secret"

func TestAPathHasOneMeaning(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Start(t, 1)[0], t.TempDir()
	for _, c := range []struct{ path, printed, exported, inV2, inV3 string }{
		{"/prod/web", "/prod/web", "/prod/web", "web web/k", "web web/k"},
		{"/prod/web/", "/prod/web/*", "/prod/web/", "web web/k", "web/k"},
		{"/prod/web/*", "/prod/web/*", "/prod/web/", "web web/k", "web/k"},
		{"/prod/web*", "/prod/web*", "/prod/web*", allFour, allFour},
	} {
		m.Pando(t, "auth", "import", clitest.Saved(t, "roles: {team: {readwrite: ["+c.path+"]}}\nusers: {ann: [team]}"))
		for name, flags := range map[string][]string{"ann": nil, "app": {"--allow", c.path}} {
			if said := m.Pando(t, append([]string{"cert", name, "--out", dir}, flags...)...); !strings.Contains(said, " "+c.printed+";") {
				t.Errorf("%s: %s", c.path, said)
			}
			if inV2, inV3 := writable(t, m, dir, name); inV2 != c.inV2 || inV3 != c.inV3 {
				t.Errorf("with %s, %s writes %q in v2 and %q in v3", c.path, name, inV2, inV3)
			}
		}
		export := m.Pando(t, "auth", "export")
		if !strings.Contains(export, "  team:\n    readwrite: ["+c.exported+"]\nusers:") {
			t.Errorf("%s is exported as\n%s", c.path, export)
		}
		wantOutput(t, m.Pando(t, "auth", "import", "--prune", clitest.Saved(t, export)), "")
	}
}

func TestPrefixesOfTheLastReleaseKeepTheirMeaning(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Launch(t, server.Options{Binary: server.LastRelease(t), Name: "a", Bootstrap: []string{"--init"}}), t.TempDir()
	m.Await(t)
	m.Pando(t, "cert", "app", "--out", dir, "--allow", "/prod/web*", "--allow", "/dir/", "--allow-read", "conf*")
	m.Pando(t, "cert", "new", "--out", dir, "--allow", "/prod/web")
	if inV2, inV3 := writable(t, m, dir, "new"); strings.Contains(inV2+inV3, "secret") || !strings.Contains(inV3, "web/k") {
		t.Errorf("a path that is given to the last release allows %q in v2 and %q in v3", inV2, inV3)
	}
	m.Pando(t, "auth", "import", clitest.Saved(t, "roles: {team: {readwrite: [/prod/web]}}\nusers: {ann: [team]}"))
	m.Pando(t, "cert", "ann", "--out", dir)
	if inV2, inV3 := writable(t, m, dir, "ann"); inV2 != "web web/k" || inV3 != inV2 {
		t.Errorf("a file that is given to the last release allows %q in v2 and %q in v3", inV2, inV3)
	}
	m.Pando(t, "auth", "import", clitest.Saved(t, "roles: {team: {read: [/, /prod/web*], v3: {write: [/k]}}}"))
	before := m.Pando(t, "auth", "export")
	wantOutput(t, m.Pando(t, "auth", "import", "--prune", clitest.Saved(t, before)), "")
	must.Succeed(t, m.Stop())
	m.Options.Binary = ""
	m.Restart(t)
	m.Await(t)

	export := m.Pando(t, "auth", "export")
	wantOutput(t, m.Pando(t, "auth", "import", "--prune", clitest.Saved(t, before)), "")
	if !strings.Contains(export, "/dir/*, /prod/web*, conf* (read-only).") || !strings.Contains(export, "read: [/, /prod/web*]") {
		t.Errorf("the export is\n%s", export)
	}
	wantOutput(t, m.Pando(t, "auth", "import", "--prune", clitest.Saved(t, export)), "")
	if said := m.Pando(t, "-o", "json", "cert", "app", "--out", dir); !strings.Contains(said, `"allow":["/dir/","/prod/web*"]`) {
		t.Errorf("a renewal prints %s", said)
	}
	if inV2, inV3 := writable(t, m, dir, "app"); inV2 != allFour || inV3 != allFour {
		t.Errorf("app writes %q in v2 and %q in v3", inV2, inV3)
	}
}

func TestPruneLeavesTheUsersOfPandoCert(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Start(t, 1)[0], t.TempDir()
	m.Pando(t, "cert", "patroni", "--out", dir, "--allow", "/prod/web")
	m.Pando(t, "cert", "prometheus", "--out", dir)
	empty := clitest.Saved(t, "users: {}")
	if out, err := m.Command(t, "auth", "import", "--prune", "--force", empty).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("a healthy import gives %v\n%s", err, out)
	}

	m.Pando(t, "auth", "import", clitest.Saved(t, "users: {ci: [root]}"))
	if out, err := m.Command(t, "auth", "import", "--prune", empty).CombinedOutput(); err == nil || !strings.Contains(string(out), "1 of 1 users") {
		t.Errorf("a file that has lost all its users gives %v\n%s", err, out)
	}
	wantOutput(t, m.Pando(t, "auth", "import", "--prune", "--force", empty), "- v2 user ci\n- v3 user ci\n")
	if inV2, inV3 := writable(t, m, dir, "patroni"); inV2 != "web web/k" || inV3 != inV2 {
		t.Errorf("patroni writes %q in v2 and %q in v3", inV2, inV3)
	}
	must.Return(t)(server.FetchOK(managed.HTTP(t, managed.TLS(t, dir, "prometheus")), http.MethodGet, m.Endpoint+"/metrics", ""))

	for line := range strings.Lines(m.Pando(t, "auth", "export")) {
		if strings.Contains(line, "patroni") != (strings.HasPrefix(line, "# ") && strings.Contains(line, " /prod/web.")) {
			t.Errorf("the export has to name patroni and its rights in a comment, but has the line %q", line)
		}
	}
	// An export of 1.15.0 has the role, and removes the user as any other.
	earlier := clitest.Saved(t, "roles: {cert-patroni: {readwrite: [/_locks/prod/web, /prod/web]}}")
	wantOutput(t, m.Pando(t, "auth", "import", "--prune", "--force", earlier), "- v2 user patroni\n- v3 user patroni\n")
}

// An import cannot know whether such a user was deleted from the file, or was never in it.
func TestPruneRefusesToGuessAtAUserOfBothOwners(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Start(t, 1)[0], t.TempDir()
	m.Pando(t, "cert", "app", "--out", dir, "--allow", "/prod/web")
	m.Pando(t, "user", "grant", "app", "--roles", "root")
	export, empty := m.Pando(t, "auth", "export"), clitest.Saved(t, "users: {}")
	out, err := m.Command(t, "auth", "import", "--prune", "--force", empty).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "pando user remove app") {
		t.Errorf("a file without the user gives %v\n%s", err, out)
	}
	wantOutput(t, m.Pando(t, "auth", "import", empty), "")
	wantOutput(t, m.Pando(t, "auth", "import", "--prune", clitest.Saved(t, export)), "")
	edited := clitest.Saved(t, strings.Replace(export, "app: {v2: [cert-app, root], v3: [cert-app]}", "app: [cert-app]", 1))
	out, err = m.Command(t, "auth", "import", edited).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "their roles from the file: app\n") {
		t.Errorf("a file that gives the user back to `pando cert` gives %v\n%s", err, out)
	}
	wantOutput(t, m.Pando(t, "auth", "import", "--prune", empty), "")
	if inV2, inV3 := writable(t, m, dir, "app"); inV2 != "web web/k" || inV3 != inV2 {
		t.Errorf("app writes %q in v2 and %q in v3", inV2, inV3)
	}
}

func TestAStarOnlyEndsAPath(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Launch(t, server.Options{Binary: server.LastRelease(t), Name: "a", Bootstrap: []string{"--init"}}), t.TempDir()
	m.Await(t)
	const wildcard = "/dns/*.example/"
	earlier := m.Command(t, "cert", "dns", "--out", dir, "--allow", wildcard)
	earlier.Path = server.LastRelease(t)
	must.Succeed(t, earlier.Run(), m.Stop())
	m.Options.Binary = ""
	m.Restart(t)
	m.Await(t)
	m.Pando(t, "auth", "import", clitest.Saved(t, "roles: {app: {read: [/app/]}}\nusers: {dns: [app, cert-dns]}"))
	export := m.Pando(t, "auth", "export")

	for _, path := range []string{"/app/**", "/hosts/*/ip", "**", wildcard} {
		for _, args := range [][]string{
			{"auth", "import", clitest.Saved(t, "roles: {app: {read: ['"+path+"']}}")},
			{"auth", "import", clitest.Saved(t, `{"roles": {"app": {"readwrite": ["`+path+`"]}}}`)},
			{"auth", "import", clitest.Saved(t, "[roles.app]\nread = ['"+path+"']")},
			{"cert", "dns", "--out", dir, "--allow", path},
			{"cert", "dns", "--out", dir, "--allow-read", path},
		} {
			if out, err := m.Command(t, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), "a star can only end a path") {
				t.Errorf("%q with %s gives %v\n%s", args, path, err, out)
			}
		}
	}
	for route, body := range map[string]string{"access": `{"roles":{"app":{"read":["/app/**"]}}}`, "certificates/dns": `{"ttl":9,"allow":["/app/*"]}`} {
		status, text, err := server.Fetch(managed.HTTP(t, m.Root(t)), http.MethodPut, m.Endpoint+"/v2/"+route, body)
		if status != http.StatusBadRequest || !strings.Contains(text, "a star can only end a path") {
			t.Errorf("%s gives %d %s %v", route, status, text, err)
		}
	}

	// A stored right to a literal star survives a renewal, and its export can be imported.
	m.Pando(t, "cert", "dns", "--out", dir)
	wantOutput(t, m.Pando(t, "auth", "import", "--prune", clitest.Saved(t, export)), "")
	must.Return(t)(server.FetchOK(managed.HTTP(t, managed.TLS(t, dir, "dns")), http.MethodPut, m.Endpoint+"/v2/keys"+wildcard+"a", ""))
}

func TestWhoNamesTheClientsBelowADirectory(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4", "--self"}})
	clitest.Run(t, s, "set /_self/10.0.0.7/db /prod/db", "user add root:pw", "--v3 user add root:pw", "--v3 auth enable", "-u root:pw auth enable",
		"-u root:pw auth import "+clitest.Saved(t, `roles:
  db: {readwrite: [/prod/db/, /prod/queue], read: [/prod/shared/, /production/]}
  guest: {read: [/public/]}
  many: {v3: {write: [/prod/a, /prod/b, /prod/c, /prod/d, /prod/e, /prod/f, [/prod., /prod/a]]}}
users: {dba: [db], job: {v3: [many]}}`))
	wantOutput(t, clitest.Run(t, s, "-u root:pw auth who /prod"), `WHO      API  MAY         THROUGH
anybody  v2   read        /v2/self at 10.0.0.7: only /prod/db
dba      v2   read write  role db: only /prod/db/*, /prod/queue/*
dba      v2   read        role db: only /prod/shared/*
dba      v3   read write  role db: only /prod/db/*, /prod/queue/*
dba      v3   read        role db: only /prod/shared/*
job      v3   write       role many: only ["/prod.", "/prod/a"], /prod/a, /prod/b, /prod/c, /prod/d, and 2 more
root     v2   read write  role root
root     v3   read write  role root
`)
	if rows := clitest.Run(t, s, "-u root:pw auth who /"); !strings.Contains(rows, "role guest: only /public/*\n") {
		t.Errorf("the guest is missing:\n%s", rows)
	}
}

func TestReleaseOfANestedLockIsNotRefused(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Start(t, 1)[0], t.TempDir()
	m.Pando(t, "cert", "dba", "--out", dir, "--allow", "/prod/db")
	m.Pando(t, "--ca-file", dir+"/ca.crt", "--cert-file", dir+"/dba.crt", "--key-file", dir+"/dba.key", "lock", "prod/db/migrate", "--", "true")
	wantOutput(t, m.Pando(t, "ls", "/_locks/prod/db"), "")
	must.Succeed(t, m.Stop())
	if strings.Contains(m.Log(), "a request was refused") {
		t.Errorf("the member has logged a refusal:\n%s", m.Log())
	}
}

func TestCertFollowsPandoEnv(t *testing.T) {
	need.Long(t)
	t.Parallel()
	home, dir := t.TempDir(), t.TempDir()
	original := managed.Launch(t, server.Options{Name: "a", Dir: filepath.Join(home, "a.etcd"), Bootstrap: []string{"--init"}})
	drill := managed.Start(t, 1)[0]
	original.Await(t)
	original.Pando(t, "cert", "app", "--out", dir)
	for _, variable := range []string{"", original.Dir} {
		drill.Pando(t, "cert", "app", "--out", dir)
		for _, line := range []string{"cert revoke app", "token"} {
			cmd := drill.Command(t, strings.Fields(line)...)
			cmd.Dir, cmd.Env = home, append(cmd.Env, "PANDO_DATA_DIR="+variable)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", line, err, out)
			}
		}
		wantOutput(t, drill.Pando(t, "cert", "list")+original.Pando(t, "token", "list"), "")
		if list := drill.Pando(t, "cert", "list", "--data-dir", original.Dir); !strings.HasPrefix(list, "app ") {
			t.Fatalf("the original has the certificates %q", list)
		}
	}
	back := drill.Command(t, "env")
	back.Dir, back.Env = home, append(back.Env, "PANDO_DATA_DIR=")
	if out, err := back.Output(); err != nil || !strings.Contains(string(out), original.Dir) {
		t.Errorf("a plain `pando env` does not lead back to the original: %v\n%s", err, out)
	}
}

// TestLawOfDirectories: if `auth who` says without a restriction that a user reads a directory, each way
// to read that directory works. A sibling whose name begins alike has no row, and stays closed.
func TestLawOfDirectories(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	for _, api := range []string{"", "--v3 "} {
		clitest.Run(t, s, api+"user add root:pw", api+"user add ann:pw", api+"set /shop/a/k inside", api+"set /shopping/k outside")
	}
	clitest.Run(t, s, "--v3 auth enable", "-u root:pw auth enable")
	for _, c := range []struct {
		role, dir, through string
		sibling            bool // is readable
	}{
		{"{read: [/shop]}", "/shop", "role r", false},
		{"{readwrite: [/shop/]}", "/shop", "role r", false},
		{"{read: [/shop*]}", "/shop", "role r", true},
		{"{read: [/]}", "/", "role r", true},
		{"{v2: {read: [/shop, /shop/*]}, v3: {}}", "/shop", "role r", false},
		// etcd's recorded cases refuse the other ways for these patterns.
		{"{v2: {read: [/shop]}, v3: {}}", "/shop", "role r: listing /shop", false},
		{"{v2: {read: [/shop/*]}, v3: {}}", "/shop", "role r: only as /shop/", false},
	} {
		clitest.Run(t, s, "-u root:pw auth import "+clitest.Saved(t, "roles: {r: "+c.role+"}\nusers: {ann: [r]}"))
		rows := rowsOfAnn(t, s, strings.TrimSuffix(c.dir, "/")+"/")
		if len(rows) == 0 || rows[0].Through != c.through {
			t.Fatalf("%s gives the rows %+v", c.role, rows)
		}
		for _, row := range rows {
			if row.Through == "role r" {
				readsInEveryWay(t, s, row.API, c.dir)
			}
		}
		for _, line := range []string{"ls -r /shopping", "--v3 ls -r /shopping"} {
			_, _, err := clitest.Try(t, s.Endpoint, "-u ann:pw "+line)
			if hasRow := len(rowsOfAnn(t, s, "/shopping/")) > 0; (err == nil) != c.sibling || hasRow != c.sibling {
				t.Errorf("with %s, the sibling has a row: %t, and %s gives %v", c.role, hasRow, line, err)
			}
		}
	}
}

func rowsOfAnn(t *testing.T, s *server.Server, key string) []policy.Row {
	var rows []policy.Row
	must.Succeed(t, json.Unmarshal([]byte(clitest.Run(t, s, "-u root:pw -o json auth who "+key)), &rows))
	return slices.DeleteFunc(rows, func(r policy.Row) bool { return r.User != "ann" })
}

func readsInEveryWay(t *testing.T, s *server.Server, api policy.API, dir string) {
	t.Helper()
	bare := strings.TrimSuffix(dir, "/")
	for _, spelled := range []string{bare, bare + "/"} {
		lines := []string{"--v3 ls", "--v3 ls -r", "--v3 watch -r --after-index 1"}
		if api == policy.V2 {
			lines = []string{"ls", "ls -r", "watch -r --after-index 1"}
			for _, query := range []string{"", "?recursive=true", "?tag=true", "?wait=true&recursive=true&waitIndex=1"} {
				text, err := server.FetchOK(http.DefaultClient, http.MethodGet, s.Endpoint+"/v2/keys"+spelled+query, "", "Authorization", server.BasicAuth("ann:pw"))
				if err != nil || !strings.Contains(text, "/shop") {
					t.Errorf("GET %s%s: %v %s", spelled, query, err, text)
				}
			}
		}
		for _, line := range lines {
			if spelled != "" && clitest.Run(t, s, "-u ann:pw "+line+" "+spelled) == "" {
				t.Errorf("%s %s prints nothing", line, spelled)
			}
		}
	}
}
