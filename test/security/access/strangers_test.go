package access

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"pando/internal/monitoring/audit"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/shell"
)

// onTerminal returns what the client writes to a terminal.
func (g *rig) onTerminal(args ...string) string {
	master, slave := shell.Terminal(g.t)
	cmd := exec.Command(server.Build(g.t), slices.Concat([]string{"--endpoints", g.Endpoint, "--no-sync"}, server.PatientFlags, args)...)
	cmd.Stdout, cmd.Stderr = slave, slave
	g.ok(nil, cmd.Start())
	slave.Close()
	shown, _ := io.ReadAll(master) // it ends with EIO
	_ = cmd.Wait()                 // some commands are meant to fail
	return strings.ReplaceAll(string(shown), "\r\n", "\n")
}

// TestUsersTextStaysText: a writer of keys can neither steer root's terminal nor forge a line of a listing.
func TestUsersTextStaysText(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const evil = "evil\x1b]0;title\a\x1b[2K\r\u009b\u202e\nforged"
	g := start(t, server.Options{})
	server.Put(t, g.Endpoint, "/"+evil+"/"+evil, evil)
	server.Put(t, g.Endpoint, "/one", evil)
	g.ok(g.v3(stranger).Put(g.ctx, "/d/k", evil))
	g.ok(g.pando("role", "add", evil))
	for _, command := range []string{
		"ls -r", "tree", "du", "get -r /", "watch -r --after-index 3 /", "inspect " + g.Dir, "get -r --v3 /d", "role list",
		"export /", "dump-log " + g.Dir, "history", "set --swap-with-value x /one y",
	} {
		shown := g.onTerminal(strings.Fields(command)...)
		if !strings.Contains(shown, "evil") || strings.ContainsAny(shown, "\x1b\a\r\u009b\u202e") || strings.Contains(shown, "\nforged") {
			t.Errorf("%s: %q", command, shown)
		}
	}
	if piped, _ := g.pando("ls"); !strings.Contains(piped, evil) {
		t.Errorf("a pipe gets %q", piped)
	}
	if shown := g.onTerminal("get", "/one"); shown != evil+"\n" {
		t.Errorf("one key is shown as %q", shown)
	}
}

// TestGuessesOutlastAFlood: repeated refusals are counted, and what gives way all the same is reported.
func TestGuessesOutlastAFlood(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{}, "--audit-size", "16M")
	g.protect("v2")
	g.want(401, "root:guess", "GET /v2/auth/users")
	long := "GET /v2/auth/users/" + strings.Repeat("k", 2000)
	for range 700 {
		g.want(401, stranger, long)
	}
	var history struct {
		Records []audit.Line
		Gaps    []audit.Gap
	}
	g.ok(nil, json.Unmarshal([]byte(g.want(200, root2, "GET /v2/history")), &history))
	refused := map[string]uint64{}
	for _, r := range history.Records {
		if r.Action == audit.Refused {
			refused[r.User] += max(r.Count, 1)
		}
	}
	if refused["root"] != 1 || refused[""] != 700 || len(history.Gaps) > 0 {
		t.Errorf("refused %v, with the gaps %v", refused, history.Gaps)
	}

	g.ok(nil, g.Stop())
	g = start(t, server.Options{Dir: g.Dir}, "--audit-size", "1M")
	server.Until(t, "the history warns of the refusals that it has forgotten", func() bool {
		g.want(401, stranger, long)
		return strings.Contains(g.want(200, root2, "GET /v2/history?last=1"), "newer ones took their room")
	})
}

// TestStartEndsTokens: also those whose login is replayed after a crash.
func TestStartEndsTokens(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v3")
	g.ok(nil, g.Stop()) // so that no commit is due
	g = start(t, server.Options{Dir: g.Dir})
	name, password, _ := strings.Cut(root3, ":")
	var login struct{ Token string }
	answer := g.want(200, stranger, fmt.Sprintf(`POST /v3/auth/authenticate {"name":%q,"password":%q}`, name, password))
	g.ok(nil, json.Unmarshal([]byte(answer), &login))
	g.want(200, stranger, `POST /v3/kv/range {"key":"YQ=="}`, "Authorization", login.Token)
	g.Kill()
	start(t, server.Options{Dir: g.Dir}).want(401, stranger, `POST /v3/kv/range {"key":"YQ=="}`, "Authorization", login.Token)
}

// TestPagesOfOtherSites: they write through no port, and do not read the peer port by a name of theirs.
func TestPagesOfOtherSites(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{}, "--cors", "https://friend.example", "--host-whitelist", "localhost,127.0.0.1")
	for _, method := range []string{"POST", "PUT", "DELETE"} {
		g.want(403, stranger, method+" /v2/keys/jobs value=1", "Origin", "https://other.example", "Sec-Fetch-Site", "cross-site")
	}
	g.want(403, stranger, "POST /v2/keys/jobs value=1", "Origin", "null")
	g.want(404, stranger, "GET /v2/keys/jobs")
	g.want(201, stranger, "POST /v2/keys/jobs value=1", "Origin", "https://friend.example", "Sec-Fetch-Site", "cross-site")
	g.want(201, stranger, "POST /v2/keys/jobs value=1", "Origin", g.Endpoint)
	g.want(201, stranger, "PUT /v2/keys/a value=1", "Origin", "http://behind-a-proxy.example")
	g.want(201, stranger, "POST /v2/keys/jobs value=1", "Origin", "http://proxy.example", "X-Forwarded-Host", "proxy.example")
	g.want(201, stranger, "POST /v2/keys/jobs value=1", "Origin", "http://proxy.example", "X-Pando-Site", "proxy.example",
		"X-Forwarded-Host", "proxy.example, inner.example")
	for _, c := range []struct {
		header http.Header
		want   int
	}{
		{http.Header{"User-Agent": {"Mozilla/5.0 Gecko/20100101 Firefox/140.0"}}, 421},
		{http.Header{"User-Agent": {"Go-http-client/1.1"}}, 200},
		{http.Header{"User-Agent": {"Mozilla/5.0"}, "Accept-Language": {"en-US,*"}}, 200}, // Qt
		{http.Header{"User-Agent": {"Mozilla/5.0"}, "Accept-Language": {"en-US,*"}, "Accept": {""}}, 421},
		{http.Header{"User-Agent": {"Deno/2.5"}, "Accept-Language": {"*"}, "Accept-Encoding": {"gzip,br"}}, 200},
		{http.Header{"User-Agent": {"Deno/2.5"}, "Accept-Language": {"*"}, "Accept-Encoding": {"gzip, deflate"}}, 421},
	} {
		r, _ := http.NewRequestWithContext(g.ctx, "GET", g.Peer+"/members", nil)
		r.Host, r.Header = "other.example:2380", c.header
		resp, err := http.DefaultClient.Do(r)
		g.ok(nil, err)
		resp.Body.Close()
		if resp.StatusCode != c.want {
			t.Errorf("%v gets %s on the peer port", c.header, resp.Status)
		}
	}
}

func TestPasswordsFollowNoRedirectAndShowInNoMessage(t *testing.T) {
	t.Parallel()
	var asked atomic.Bool
	second := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Store(true)
		if body, _ := io.ReadAll(r.Body); r.Header["Authorization"] != nil || strings.Contains(string(body), "s3cret") {
			t.Errorf("%s %s has a password", r.Method, r.URL)
		}
		http.NotFound(w, r)
	}))
	defer second.Close()
	first := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The path stays, because a write follows no redirect to another route.
		http.Redirect(w, r, second.URL+r.URL.Path, http.StatusTemporaryRedirect)
	}))
	defer first.Close()
	url := strings.Replace(first.URL, "//", "//root:s3cret@", 1)
	for _, line := range []string{
		"get /a", "get /a --at 1", "get --v3 a", "user add ann:s3cret", "health", "cluster-health", "backup -", "migrate check",
		"migrate status", "mirror --once " + url + "/a " + url + "/b", "ls --endpoints " + strings.Replace(url, "@", "/%@", 1),
	} {
		said, err := exec.Command(server.Build(t), strings.Fields("--endpoints "+url+" --no-sync --debug "+line)...).CombinedOutput()
		if err == nil || strings.Contains(string(said), "s3cret") {
			t.Errorf("%s: %v: %s", line, err, said)
		}
	}
	if !asked.Load() {
		t.Error("no redirect was followed")
	}
}
