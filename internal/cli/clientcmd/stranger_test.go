//go:build long

package clientcmd_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// strangerResponse is what a server that is no member responds to every request.
type strangerResponse struct {
	status int
	body   string
}

var strangerResponses = map[string]strangerResponse{
	"an empty object": {http.StatusOK, "{}"},
	"an empty body":   {http.StatusOK, ""},
	"a web page":      {http.StatusOK, "<!DOCTYPE html><html><body>It works!</body></html>"},
}

// startStranger returns the server's URL. It calls reached for each connection.
func startStranger(t *testing.T, r strangerResponse, reached func()) string {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", http.DetectContentType([]byte(r.body)))
		w.WriteHeader(r.status)
		_, _ = io.WriteString(w, r.body)
	}))
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			reached()
		}
	}
	s.Start()
	t.Cleanup(s.Close)
	return s.URL
}

// sampleWords turns the words in a command's help into arguments. $S is the server.
var sampleWords = strings.NewReplacer(
	"[-- ETCD-FLAG ...]", "", "[-- COMMAND ...]", "-- true", "COMMAND ...", "true",
	"NAME[:PASSWORD]", "u:pw", "FILE|DIR|-", "-", "FILE|URL", "keys.json", "[FILE]", "keys.json", "FILE", "access.yaml",
	"PEER-URL,...", "http://p:2380", "PEER-URL", "http://p:2380", "SOURCE DESTINATION", "$S/a $S/b",
	"[", "", "]", "", "KEY", "/k", "VALUE", "v", "DIR", "/d", "FROM TO", "/a /b", "NAME", "n", "ID", "1f",
)

// neededFlags are the flags without which a command is refused before it connects.
var neededFlags = map[string]string{
	"updatedir": "--ttl 1", "undo": "--before 1", "user grant": "--roles r", "user revoke": "--roles r",
	"role grant": "--path /a --read", "role revoke": "--path /a --read",
}

// linesForStrangers has a line for each command that connects, and the forms that take another way.
func linesForStrangers() []string {
	lines := []string{
		"share", "share --end /d", "get --wait /k", "get --at 1m /k", "top --once", "backup saved",
		"export /d --to-etcd3 $S/e", "mirror --once $S/a $S/b", "health",
	}
	for _, row := range clientRows() {
		if !slices.Contains([]string{"restore", "recover", "rejoin", "inspect", "dump-log", "completion"}, row.Name) {
			lines = append(lines, row.Name+" "+neededFlags[row.Name]+" "+sampleWords.Replace(row.Words))
		}
	}
	return lines
}

func TestNoCommandSucceedsAtAStranger(t *testing.T) {
	t.Parallel()
	for name, response := range strangerResponses {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, line := range linesForStrangers() {
				failsAtStranger(t, response, line)
				if line != "health" {
					failsAtStranger(t, response, "--no-sync "+line)
				}
			}
		})
	}
}

// failsAtStranger runs a line. A command that keeps trying is killed, which counts as a failure.
func failsAtStranger(t *testing.T, response strangerResponse, line string) {
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	var reached atomic.Bool
	url := startStranger(t, response, func() {
		reached.Store(true)
		time.AfterFunc(time.Second, kill)
	})
	cmd := exec.CommandContext(ctx, server.Build(t), clitest.At(url, strings.ReplaceAll(line, "$S", url))...)
	cmd.Dir, cmd.Stdin = t.TempDir(), strings.NewReader("pw\n")
	must.Succeed(t, os.WriteFile(filepath.Join(cmd.Dir, "keys.json"), []byte(`{"a":"1"}`), 0o600))
	must.Succeed(t, os.WriteFile(filepath.Join(cmd.Dir, "access.yaml"), []byte("users: {}"), 0o600))
	out, _ := cmd.CombinedOutput() // the status is checked below
	switch status := cmd.ProcessState.ExitCode(); {
	case !reached.Load():
		t.Errorf("%s: want a line that connects; mend sampleWords or neededFlags:\n%s", line, out)
	case status == 0:
		t.Errorf("%s: want a failure, got status 0:\n%s", line, out)
	case status > 0 && !strings.Contains(string(out), strings.TrimPrefix(url, "http://")):
		t.Errorf("%s: want the server's address in the error:\n%s", line, out)
	}
}

func TestStrangerAtTheFirstEndpointIsPassedOver(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	responses := []strangerResponse{{http.StatusNotFound, "<html>Not Found</html>"}, {http.StatusOK, `{"status":"ok"}`}}
	for _, r := range strangerResponses {
		responses = append(responses, r)
	}
	for _, r := range responses {
		both := startStranger(t, r, func() {}) + "," + s.Endpoint
		clitest.Says(t, 0, clitest.At(both, "set /k written"), "written")
		clitest.Says(t, 0, clitest.At(both, "--no-sync get /k"), "written")
	}
}

// These commands are not in the client's table.
func TestHealthAndBenchFailAtAStranger(t *testing.T) {
	t.Parallel()
	for name, response := range strangerResponses {
		url := startStranger(t, response, func() {})
		for _, args := range [][]string{
			{"health", "--listen-client-urls", url, "--advertise-client-urls", url},
			{"bench", "put", "--count", "2", "--endpoints", url},
		} {
			if out, status := server.TryPando(t, args...); status != 1 {
				t.Errorf("%s, %s: want status 1, got %d:\n%s", name, args[0], status, out)
			}
		}
	}
}

// The target's gateway is asked first, and the source is healthy.
func TestStrangerIsNoV3Gateway(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	server.Put(t, s.Endpoint, "/d/k", "v")
	target := startStranger(t, strangerResponse{http.StatusOK, `{"status":"ok"}`}, func() {})
	if out, status := server.TryPando(t, clitest.At(s.Endpoint, "export /d --to-etcd3 "+target+"/d")...); status == 0 {
		t.Errorf("want a failure, got status 0:\n%s", out)
	}
}

// A gateway that removes a member's headers still serves keys and the list of members.
func TestMemberWithoutItsHeadersIsNoStranger(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	gateway := clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		r.RequestURI, r.URL.Scheme, r.URL.Host = "", "http", strings.TrimPrefix(s.Endpoint, "http://")
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		w.WriteHeader(resp.StatusCode)
		_, _ = io.Copy(w, resp.Body)
		return true
	})
	for _, line := range []string{"set /k v", "get /k", "watch --after-index 1 /k", "member list", "cluster-health", "top --once"} {
		clitest.Says(t, 0, clitest.At(gateway, line), "")
	}
}
