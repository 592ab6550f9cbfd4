package clientcmd_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// compactAll forgets the whole history.
func compactAll(t *testing.T, s *server.Server) {
	t.Helper()
	revision := regexp.MustCompile(`\nIndex: (\d+)`).FindStringSubmatch(clitest.Run(t, s, "set --v3 -o extended other x"))[1]
	must.Output(t, server.Etcdctl(t, "--endpoints", s.Endpoint, "compaction", revision))
}

// TestV3AfterAGap: a watch and a mirror go on after a restart, and catch up after a compaction.
func TestV3AfterAGap(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s, again := clitest.Restartable(t)
	to := server.Start(t, server.Options{})
	clitest.Run(t, s, "set --v3 /a/same 0", "set --v3 /a/gone 0", "set --v3 /a/changed 0")
	watch := clitest.Launch(t, "watch", "--v3", "-r", "-f", "--after-index", "3", "--timeout", "1m", "--endpoints", s.Endpoint, "/a")
	mirror := clitest.Launch(t, "mirror", "--v3", "--prune", "--timeout", "1m", s.Endpoint+"/a", to.Endpoint+"/b")
	same := func() error { _, _, err := clitest.Try(t, s.Endpoint, "diff --v3 /a "+to.Endpoint+"/b"); return err }
	watch.AwaitLog(t, "[set] /a/changed\n0\n")
	mirror.AwaitLog(t, "3 created")

	s.Kill()
	s = again()
	clitest.Run(t, s, "set --v3 /a.old 1", "set --v3 /a resumed")
	watch.AwaitLog(t, "[set] /a\nresumed\n")
	server.Eventually(t, "the mirror resumes", same)

	clitest.Miss(watch, func() {
		clitest.Miss(mirror, func() {
			s.Kill()
			s = again()
			clitest.Run(t, s, "rm --v3 /a/gone", "set --v3 /a/changed 1")
			compactAll(t, s)
		})
	})
	watch.AwaitLog(t, "; reading the keys again\n[set] /a/changed\n1\n[delete] /a/gone\n")
	mirror.AwaitLog(t, "the history was compacted")
	mirror.AwaitLog(t, "0 created, 1 changed, 1 removed")
	clitest.Run(t, s, "rm --v3 -r /a/")
	watch.AwaitLog(t, "[delete] /a/same\nPrevNode.Value: 0\n")
	server.Eventually(t, "the mirror goes on", same)
	if said := watch.Log(); strings.Contains(said, "/a.old") || strings.Count(said, "resumed") != 1 {
		t.Error("the watch has told a neighbour, or an event twice")
	}
	if _, said, _ := clitest.Try(t, s.Endpoint, "watch --v3 --after-index 2 /a"); !strings.Contains(said, "401: ") {
		t.Errorf("a single watch in the gap: %s", said)
	}
}

// TestHints: a command names the other API where that has keys of its own which the caller may read.
func TestHints(t *testing.T) {
	need.Long(t)
	t.Parallel()
	// A command gives up its hint after half a second, and a login at the usual cost can take longer.
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--bcrypt-cost=4"}})
	hints := func(line, want string) {
		t.Helper()
		server.Until(t, line, func() bool { // on a busy machine the command may not wait for the hint
			_, said, _ := clitest.Try(t, s.Endpoint, line)
			return strings.Contains(said, want)
		})
	}
	silent := func(line string) {
		t.Helper()
		if _, said, _ := clitest.Try(t, s.Endpoint, line); strings.Contains(said, "note:") {
			t.Errorf("%s: %s", line, said)
		}
	}
	clitest.Run(t, s, "set /both/a 1", "share /both", "set /old/a 1")
	silent("ls /")
	silent("get /both/a")
	if table := clitest.Run(t, s, "share"); !regexp.MustCompile(`/old +1 +0 `).MatchString(table) {
		t.Errorf("looking for v3 keys counts as their use:\n%s", table)
	}
	clitest.Run(t, s, "set --v3 /new/a 1")
	for _, line := range []string{"get /new/a", "ls", "export /new", "du /", "diff / " + s.Endpoint} {
		hints(line, "only with --v3")
	}
	silent("ls /ne")
	clitest.Run(t, s, "set /svc/a/k 1", "share /svc/a", "set --v3 /svc/b/k 1")
	hints("export /svc", "only with --v3")
	hints("get --v3 /old/a", "without --v3")

	clitest.Run(t, s, "set --v3 bare 1")
	hints("get bare", "only with --v3")
	clitest.Run(t, s, "user add --v3 root:secret", "auth enable --v3")
	silent("ls /new")
	silent("-u root:wrong ls /new")
	hints("-u root:secret ls /new", "only with --v3")
	hints("-u root:secret export /", "only with --v3")
	hints("-u root:secret get /new/a", "only with --v3")
}

// TestWatchShowsDirectoryDeletion: the keys of a directory go without events of their own.
func TestWatchShowsDirectoryDeletion(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	index := server.Put(t, s.Endpoint, "/w/a", "1").Node.ModifiedIndex
	said := clitest.Run(t, s, "--no-sync rm -r /w", fmt.Sprint("--no-sync watch -r /w --after-index ", index))
	if !strings.HasPrefix(said, "[delete] /w\n") {
		t.Errorf("%q", said)
	}
}

// TestExportToV3: it passes a proxy that knows no gRPC, and reaches a server without a gateway.
func TestExportToV3(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	bare := server.Start(t, server.Options{Args: []string{"--enable-grpc-gateway=false"}})
	address, err := url.Parse(s.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		if r.SetURL(address); r.In.Method != http.MethodPost {
			t.Errorf("the proxy got %s %s", r.In.Method, r.In.URL)
		}
	}})
	defer proxy.Close()
	clitest.Run(t, s, "set --ttl 1h /app/a 1", "export /app --to-etcd3 "+bare.Endpoint,
		"user add --v3 root:secret", "auth enable --v3",
		"export /app --to-etcd3 "+strings.Replace(proxy.URL, "//", "//root:secret@", 1)+"/moved")
	for _, said := range []string{clitest.Run(t, bare, "get --v3 -o json /app/a"), clitest.Run(t, s, "-u root:secret get --v3 -o json /moved/a")} {
		if !regexp.MustCompile(`"value":"1".*"ttl":3\d\d\d,"lease"`).MatchString(said) {
			t.Error(said)
		}
	}
}
