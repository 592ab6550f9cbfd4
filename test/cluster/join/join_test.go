package join

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/internal/cluster/start/enroll"
	"pando/internal/security/ca"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestThreeMachines(t *testing.T) {
	need.Test(t, need.Linux())
	t.Parallel()
	members := managed.Start(t, 3, "--enable-pprof")
	a, b, c := members[0], members[1], members[2]
	token := b.Options.Bootstrap[1]
	a.Pando(t, "set", "/x", "1")
	b.Etcdctl(t, "put", "x", "2")
	if got := c.Pando(t, "get", "--quorum", "/x") + c.Etcdctl(t, "get", "x"); got != "1\nx\n2\n" {
		t.Errorf("read %q", got)
	}
	a.AwaitVoters(t, 3, 3)
	c.Pando(t, "health")

	commandLine, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", b.PID()))
	must.Succeed(t, err)
	shown := string(commandLine) + a.Log() + b.Log() + a.Pando(t, "token", "list")
	for _, path := range []string{"/debug/vars", "/debug/pprof/cmdline", "/metrics", "/v2/tokens"} {
		shown += expect(t, http.StatusOK, managed.HTTP(t, b.Root(t)), http.MethodGet, b.Endpoint+path, "")
	}
	if strings.Contains(shown, token[60:90]) {
		t.Errorf("the token can be read:\n%s", shown)
	}

	must.Succeed(t, b.Stop())
	if files := filesWith(t, b.Dir, token); files != nil {
		t.Errorf("%s have the token", files)
	}
	keys := filesWith(t, b.Dir, "PRIVATE KEY")
	if want := []string{"pki/ca.key", "pki/member.key", "pki/root.key", "pki/server.key"}; !slices.Equal(keys, want) {
		t.Errorf("the keys are in %s", keys)
	}
	for _, file := range keys {
		if info, err := os.Stat(filepath.Join(b.Dir, file)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", file, info.Mode(), err)
		}
	}

	a.Pando(t, "token", "revoke", token)
	b.Restart(t)
	b.Await(t)
	if got := b.Pando(t, "--no-sync", "get", "/x"); got != "1\n" {
		t.Errorf("after a restart with a revoked token: %q", got)
	}
}

func TestRefusedTokensChangeNothing(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a, other := managed.Start(t, 1)[0], managed.Start(t, 1)[0]
	expired, revoked, good := a.Token(t, "--ttl", "1"), a.Token(t), a.Token(t)
	edit := func(text string, change func(*enroll.Token)) string {
		token, err := enroll.ReadToken(text)
		must.Succeed(t, err)
		change(token)
		return token.Text()
	}
	edit(revoked, func(token *enroll.Token) { a.Pando(t, "token", "revoke", token.ID()) })
	server.Until(t, "one token is left", func() bool { return strings.Count(a.Pando(t, "token", "list"), "\n") == 1 })
	for cause, token := range map[string]string{
		"the token expired":          expired,
		"the token has been revoked": revoked,
		"unknown to the cluster":     edit(good, func(token *enroll.Token) { token.Secret[0]++ }),
		"the secret was not sent":    edit(good, func(token *enroll.Token) { token.Addresses = []string{other.Options.Peer} }),
		"changed or cut short":       good[:len(good)-3],
		"a valid one begins with":    "hello",
		"no such file":               "@" + filepath.Join(t.TempDir(), "token"),
	} {
		m := managed.Join(t, "b", token)
		m.Exits(t, 1, cause)
		if _, err := os.Stat(m.Dir); err == nil || strings.Contains(m.Log(), good[60:90]) {
			t.Errorf("%s: the directory was made, or the token logged:\n%s", cause, m.Log())
		}
	}
	managed.Join(t, a.Name, good).Exits(t, 1, "is running and answers")
	if members := list(t, a); len(members) != 1 {
		t.Errorf("the members are %+v", members)
	}
	if strings.Contains(other.Log(), "wants to join") {
		t.Error("the other cluster has seen a secret")
	}
}

func TestOtherDirectoriesAreRefused(t *testing.T) {
	t.Parallel()
	plain := server.Start(t, server.Options{})
	server.Put(t, plain.Endpoint, "/a", "1")
	must.Succeed(t, plain.Stop())
	for _, flags := range [][]string{{"--init"}, {"--join", "hello"}} {
		managed.Launch(t, server.Options{Dir: plain.Dir, Bootstrap: flags}).Exits(t, 1, "not made with --init or --join")
	}
	if _, err := os.Stat(filepath.Join(plain.Dir, "pki")); err == nil {
		t.Error("the directory was changed")
	}
}

// TestNobodyComesBeforeAuthentication knocks with a good certificate from before the start.
func TestNobodyComesBeforeAuthentication(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	authority, err := ca.New()
	must.Succeed(t, err)
	dir := enroll.DirOf(dataDir)
	must.Succeed(t, dir.Create(authority, nil))
	_, err = dir.Renew(ca.Own{Name: "a", Lifetime: time.Hour}, time.Now())
	must.Succeed(t, err)
	root := clientOf(t, string(dir), "root")
	a := managed.Launch(t, server.Options{Name: "a", Dir: dataDir, Bootstrap: []string{"--init"}})
	server.Until(t, "root is let in", func() bool {
		status, _ := send(root, http.MethodGet, a.Endpoint+"/version", "")
		return status != 0
	})
	v2, v3 := expect(t, http.StatusOK, root, http.MethodGet, a.Endpoint+"/v2/auth/enable", ""), a.Etcdctl(t, "auth", "status")
	if !strings.Contains(v2, "true") || !strings.Contains(v3, "true") {
		t.Errorf("v2: %s, v3: %s", v2, v3)
	}
}

func TestWhoGetsIn(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	root, app := managed.HTTP(t, a.Root(t)), clientOf(t, certify(t, a, "app", "--allow", "/app/"), "app")
	anonymous := a.Root(t)
	anonymous.Certificates = nil
	keys, put := a.Endpoint+"/v2/keys", a.Endpoint+"/v3/kv/put"

	expect(t, http.StatusCreated, app, http.MethodPut, keys+"/app/x", "value=1")
	expect(t, http.StatusOK, app, http.MethodGet, keys+"/app?recursive=true", "")
	expect(t, http.StatusOK, app, http.MethodPost, put, putV3("/app/x"))
	for _, path := range []string{"/v2/keys/", "/v2/keys/apple", "/v2/keys/?recursive=true", "/v2/tokens", "/v2/certificates", "/v2/snapshot"} {
		expect(t, http.StatusUnauthorized, app, http.MethodGet, a.Endpoint+path, "")
	}
	expect(t, http.StatusUnauthorized, app, http.MethodPut, keys+"/x", "value=1")
	expect(t, http.StatusUnauthorized, app, http.MethodPost, a.Endpoint+"/v2/tokens", `{"ttl":1}`)
	expect(t, http.StatusUnauthorized, app, http.MethodDelete, a.Endpoint+"/v2/certificates/app", "")
	expect(t, http.StatusForbidden, app, http.MethodPost, put, putV3("/apple"))

	// Root has no password, not even an empty one.
	expect(t, http.StatusUnauthorized, app, http.MethodGet, keys+"/", "", "Authorization", "Basic cm9vdDo=")
	expect(t, http.StatusBadRequest, app, http.MethodPost, a.Endpoint+"/v3/auth/authenticate", `{"name":"root","password":""}`)

	// A proxy's certificate names nobody, and there is no guest.
	expect(t, http.StatusUnauthorized, root, http.MethodGet, keys+"/app/x", "", "X-Forwarded-For", "10.0.0.1")
	expect(t, http.StatusBadRequest, root, http.MethodPost, put, putV3("x"), "X-Forwarded-For", "10.0.0.1")
	expect(t, http.StatusOK, root, http.MethodPost, put, putV3("x"), "Origin", a.Endpoint)

	member, front := clientOf(t, a.CertificateDir(), "member"), clientOf(t, a.CertificateDir(), "server")
	for _, c := range []*http.Client{member, front, managed.HTTP(t, anonymous)} {
		expect(t, 0, c, http.MethodGet, a.Endpoint+"/version", "")
	}
	expect(t, http.StatusOK, member, http.MethodGet, a.Peer+"/members", "")
	for _, c := range []*http.Client{root, app, front, managed.HTTP(t, anonymous)} {
		expect(t, 0, c, http.MethodGet, a.Peer+"/members", "")
	}
	joiner := a.Root(t)
	joiner.NextProtos = []string{enroll.Protocol, "http/1.1"}
	for _, path := range []string{"/members", "/version", "/raft", "/pando/members", "/pando/join/../members"} {
		expect(t, http.StatusUnauthorized, managed.HTTP(t, joiner), http.MethodPost, a.Peer+path, "{}")
	}
}

func TestRevokedCertificatesStayRevoked(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := managed.Start(t, 1)[0]
	first, second := certify(t, a, "app", "--allow", "/a/"), certify(t, a, "app")
	keys, put := a.Endpoint+"/v2/keys", a.Endpoint+"/v3/kv/put"
	open := clientOf(t, first, "app")
	expect(t, http.StatusCreated, open, http.MethodPut, keys+"/a/1", "value=1")
	expect(t, http.StatusCreated, clientOf(t, second, "app"), http.MethodPut, keys+"/a/2", "value=1")

	a.Pando(t, "cert", "revoke", "app")
	if users := a.Pando(t, "user", "list") + a.Etcdctl(t, "user", "list"); users != "root\nroot\n" {
		t.Errorf("the users are %q", users)
	}
	fails(t, a, "has no certificate", "cert", "revoke", "app")
	third := clientOf(t, certify(t, a, "app", "--allow", "/b/"), "app")
	for _, request := range [][2]string{{keys + "/b/1", "value=1"}, {put, putV3("/b/1")}} {
		if status, text := send(open, http.MethodPost, request[0], request[1]); status/100 == 2 {
			t.Errorf("the open connection of a revoked certificate: %s", text)
		}
	}
	expect(t, 0, clientOf(t, first, "app"), http.MethodGet, a.Endpoint+"/version", "")
	expect(t, 0, clientOf(t, second, "app"), http.MethodGet, a.Endpoint+"/version", "")
	expect(t, http.StatusCreated, third, http.MethodPut, keys+"/b/1", "value=1")
	expect(t, http.StatusUnauthorized, third, http.MethodGet, keys+"/a/1", "")
	expect(t, http.StatusForbidden, third, http.MethodPost, put, putV3("/a/1"))

	certify(t, a, "app", "--allow", "/c/")
	expect(t, http.StatusUnauthorized, third, http.MethodGet, keys+"/b/1", "")
	expect(t, http.StatusForbidden, third, http.MethodPost, put, putV3("/b/1"))
	expect(t, http.StatusOK, third, http.MethodPost, put, putV3("/c/1"))
}

// TestHistoryHasJoins: it names the token and the address, whatever the log's level, and never the secret.
func TestHistoryHasJoins(t *testing.T) {
	need.Long(t)
	t.Parallel()
	members := managed.Start(t, 2)
	a, token := members[0], members[1].Options.Bootstrap[1]
	id := regexp.MustCompile(`token-add +(\w+)`).FindStringSubmatch(a.Pando(t, "history"))[1]
	a.Pando(t, "token", "revoke", token)
	if code := managed.Launch(t, server.Options{Name: "thief", Bootstrap: []string{"--join", token}}).ExitCode(t); code == 0 {
		t.Error("a revoked token has admitted a member")
	}
	history := a.Pando(t, "history")
	for _, want := range []string{`token:` + id + ` +127\.\S+ .*member-add`, `127\.\S+ .*refused join +` + id + `.*revoked`} {
		if !regexp.MustCompile(want).MatchString(history) || strings.Contains(history, token[60:90]) {
			t.Errorf("want %s in\n%s", want, history)
		}
	}
}
