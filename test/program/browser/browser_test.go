//go:build long

package browser

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) {
	lacks := need.Node()
	if lacks == "" && need.Program("chromium") != "" {
		lacks = need.Program("chromium-headless-shell")
	}
	if _, err := os.Stat("node_modules/playwright-core"); err != nil && lacks == "" {
		lacks = "needs playwright-core (npm ci in test/program/browser)"
	}
	os.Exit(need.Suite(m, lacks))
}

// journeyTime only ends a script that hangs, because each step has a limit of its own. The longest
// journey takes several minutes on a busy machine.
const journeyTime = 15 * time.Minute

// walk goes through the page of a server with one of the scripts, and returns what that has written.
func walk(t testing.TB, script, url string, more ...string) []byte {
	t.Helper()
	out, err := runScript(t, script, append([]string{url}, more...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// runScript returns what a script has written. Its error repeats the last line, in which a journey
// says why it failed, because the summary of a test run shows only the first line of each message.
func runScript(t testing.TB, script string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(t.Context(), journeyTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, "node", append([]string{script}, args...)...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		text := bytes.TrimSpace(out)
		return out, fmt.Errorf("%s: %w: %s", script, err, text[bytes.LastIndexByte(text, '\n')+1:])
	}
	return out, nil
}

func start(t testing.TB, args ...string) (*server.Server, *keys.Client) {
	t.Helper()
	s := server.Start(t, server.Options{Args: args})
	c := keys.New(s.Endpoint, 32)
	t.Cleanup(c.Close)
	return s, c
}

func put(t testing.TB, c *keys.Client, key string, fields ...string) {
	t.Helper()
	a, err := c.Do(t.Context(), "PUT", keys.Path(key), keys.Form(fields...))
	if err != nil || !a.OK() {
		t.Errorf("PUT %s: %v, %v", key, a, err)
	}
}

func TestEdit(t *testing.T) {
	t.Parallel()
	s, c := start(t, "--event-history", "1000")
	put(t, c, "/config/app.json", "value", `{"big":12345678901234567890,"port":80}`)
	put(t, c, "/config/limits", "value", "requests = 100\nclients = 20")
	put(t, c, "/odd/key.der", "value", "\x00\x01\xff\xfe")
	put(t, c, "/odd/dos", "value", "a\r\nb\r\n")
	put(t, c, "/odd/<img src=x onerror=alert(1)>", "value", "<script>alert(2)</script>")
	put(t, c, "/service/leader", "value", "node1", "ttl", "600")
	walk(t, "edit.js", s.Endpoint)
}

func TestCorners(t *testing.T) {
	need.Full(t)
	t.Parallel()
	s, _ := start(t)
	walk(t, "corners.js", s.Endpoint)
}

func TestTyping(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "typing.js", s.Endpoint)
}

func TestPhone(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "phone.js", s.Endpoint)
}

func TestSilentMember(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "silent.js", s.Endpoint, fmt.Sprint(s.PID()))
}

func TestLargeDirectory(t *testing.T) {
	need.Full(t)
	t.Parallel()
	s, c := start(t)
	putMany(t, c, 30000)
	walk(t, "large.js", s.Endpoint)
}

// putMany writes keys from /large/key00000 on.
func putMany(t testing.TB, c *keys.Client, n int) {
	t.Helper()
	var writing sync.WaitGroup
	for first := range 32 {
		writing.Go(func() {
			for i := first; i < n; i += 32 {
				put(t, c, fmt.Sprintf("/large/key%05d", i), "value", fmt.Sprintf("%05d", i))
			}
		})
	}
	writing.Wait()
}

// askAuth sends a request about the users of the v2 API, as root with the password "r".
func askAuth(t *testing.T, endpoint, method, path, body string) {
	t.Helper()
	server.Send(t, method, endpoint+"/v2/auth"+path, body,
		"Content-Type", "application/json", "Authorization", server.BasicAuth("root:r"))
}

func TestRights(t *testing.T) {
	t.Parallel()
	s, c := start(t, "--event-history", "1000")
	put(t, c, "/app/x", "value", "1")
	put(t, c, "/app/own/y", "value", "1")
	put(t, c, "/other", "value", "1")
	putMany(t, c, 1000) // so that the history has to read earlier states
	for _, r := range []struct{ method, path, body string }{
		{"PUT", "/users/root", `{"user":"root","password":"r"}`},
		{"PUT", "/roles/dev", `{"role":"dev","permissions":{"kv":{"read":["/app/*"],"write":["/app/own/*"]}}}`},
		{"PUT", "/users/bob", `{"user":"bob","password":"b","roles":["dev"]}`},
		{"PUT", "/enable", ""},
		{"DELETE", "/roles/guest", ""},
	} {
		askAuth(t, s.Endpoint, r.method, r.path, r.body)
	}
	walk(t, "rights.js", s.Endpoint)

	// A client that has missed events is worth a warning, but the page's search for old events is not.
	askAs(t, "root", "r", "GET", s.Endpoint+"/v2/keys/missed?wait=true&waitIndex=1", http.StatusBadRequest)
	s.AwaitLog(t, "/v2/keys/missed")
	if regexp.MustCompile(`outdated and cleared.*bob`).MatchString(s.Log()) {
		t.Error("the page has left a warning")
	}
}

func TestSlowMember(t *testing.T) {
	need.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Binary: cluster.Chosen(t), Faults: true})
	leader := c.AwaitLeader()
	others := c.Without(leader)
	others[0].Suffer(server.Faults{Slow: 300 * time.Millisecond})
	leader.MustPut("/myapp/log_level", "info")
	// A disk counts as slow only after several slow syncs.
	server.Repeat(t, 500*time.Millisecond, func(int) { _, _ = leader.Put("/myapp/log_level", "info") })
	walk(t, "cluster.js", others[1].Endpoint, others[0].Name)
}

func TestModes(t *testing.T) {
	t.Parallel()
	s, c := start(t, "--ui", "readonly")
	put(t, c, "/a", "value", "1")
	walk(t, "readonly.js", s.Endpoint)

	off, _ := start(t, "--ui", "off")
	for _, path := range []string{"/ui", "/ui/", "/ui/app.js", "/ui/manual/"} {
		a, err := http.Get(off.Endpoint + path)
		if err != nil {
			t.Fatal(err)
		}
		var body bytes.Buffer
		_, _ = body.ReadFrom(a.Body)
		a.Body.Close()
		if a.StatusCode != http.StatusNotFound {
			t.Errorf("--ui off: %s is %s\n%s", path, a.Status, &body)
		}
	}
}

// BenchmarkFirstView is the figure in docs/reference/performance.md. Where others use the machine, the fastest says most.
func BenchmarkFirstView(b *testing.B) {
	for _, view := range []struct {
		keys   int
		window string
	}{{1, "idle"}, {30000, "idle"}, {30000, "opening"}} {
		b.Run(fmt.Sprintf("keys=%d/window=%s", view.keys, view.window), func(b *testing.B) {
			s, c := start(b)
			putMany(b, c, view.keys)
			for b.Loop() {
				var seen struct{ Fastest, Median, Slowest, Bytes float64 }
				if err := json.Unmarshal(walk(b, "firstview.js", s.Endpoint, view.window), &seen); err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(seen.Fastest, "ms-fastest")
				b.ReportMetric(seen.Median, "ms")
				b.ReportMetric(seen.Slowest, "ms-slowest")
				b.ReportMetric(seen.Bytes, "bytes")
			}
		})
	}
}
