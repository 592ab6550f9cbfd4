package repair

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

const (
	value    = "a value that has to survive"
	repaired = "repaired this member"
)

// start returns a cluster with --repair, in which each member has a key of each API.
func start(t testing.TB, size int, args ...string) (*cluster.Cluster, []*cluster.Member) {
	t.Helper()
	c := cluster.Start(t, cluster.Options{Size: size, Insist: true, Args: append([]string{"--repair"}, args...)})
	all := c.Members()
	all[0].MustPut("/k", value)
	says(t, all[0], "/v3/kv/put", `{"key":"aw==","value":"`+inBase64+`"}`, 200, "revision")
	whole(t, c)
	return c, all
}

var inBase64 = base64.StdEncoding.EncodeToString([]byte(value))

// says waits for an answer. A request with a body is a POST.
func says(t testing.TB, m *cluster.Member, target, body string, status int, text string) {
	t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	pattern := regexp.MustCompile(text)
	server.Eventually(t, m.Name+target, func() error {
		r, err := m.Request(cluster.Request, method, target, body)
		if err == nil && (r.Status != status || !pattern.Match(r.Body)) {
			err = fmt.Errorf("got %v, want %d with %q", r, status, text)
		}
		return err
	})
}

// whole waits until every member has both keys, and votes.
func whole(t testing.TB, c *cluster.Cluster) {
	t.Helper()
	for _, m := range c.Members() {
		says(t, m, "/v2/keys/k?quorum=true", "", 200, value)
		says(t, m, "/v3/kv/range", `{"key":"aw=="}`, 200, inBase64)
		voter := `\{"ID":"\d+","name":"\w+","peerURLs":\[[^]]+\],"clientURLs":\[[^]]+\]\},?`
		says(t, m, "/v3/cluster/member/list", "{}", 200, fmt.Sprintf(`"members":\[(%s){%d}\]`, voter, len(c.Members())))
	}
}

func flipLog(t testing.TB, dir string) { server.Flip(t, dir+"/member/wal/*.wal", value) }

func remove(t testing.TB, pattern string) {
	t.Helper()
	files, _ := filepath.Glob(pattern)
	if len(files) == 0 {
		t.Fatalf("there is no %s", pattern)
	}
	for _, name := range files {
		must.Succeed(t, os.RemoveAll(name))
	}
}

// refused starts a member, which has to end with status 1 and leave its files alone.
func refused(t *testing.T, m *cluster.Member, text string, args ...string) {
	t.Helper()
	before := server.Checksums(t, m.Dir)
	m.Launch(args...)
	m.Exits(1)
	m.AwaitLog(text)
	after := server.Checksums(t, m.Dir)
	if maps.DeleteFunc(before, func(name string, sum uint32) bool { return after[name] == sum }); len(before) > 0 {
		t.Errorf("these files have changed: %v", before)
	}
}

// waits expects a member that lives and serves nothing.
func waits(t *testing.T, m *cluster.Member, text string) {
	t.Helper()
	m.AwaitLog(text)
	says(t, m, "/livez", "", 200, "ok")
	says(t, m, "/readyz", "", 503, "")
	says(t, m, "/v2/keys/k", "", 503, `"errorCode":300`)
	says(t, m, "/v3/kv/range", `{"key":"aw=="}`, 503, `"code":14`)
}
