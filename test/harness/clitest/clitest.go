// Package clitest runs the commands of the client as processes, for the tests in internal/cli.
package clitest

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// Try runs the client, and returns what it printed.
func Try(t *testing.T, endpoint, line string) (stdout, stderr string, err error) {
	cmd := exec.Command(server.Build(t), append([]string{"--endpoints", endpoint, "--timeout", "1m",
		"--total-timeout", "1m"}, strings.Fields(line)...)...)
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	if err = cmd.Run(); err != nil {
		err = fmt.Errorf("%s: %w: %s", line, err, &said)
	}
	return out.String(), said.String(), err
}

// Run runs command lines that have to succeed, and returns what the last one printed.
func Run(t *testing.T, s *server.Server, lines ...string) (stdout string) {
	t.Helper()
	for _, line := range lines {
		var err error
		if stdout, _, err = Try(t, s.Endpoint, line); err != nil {
			t.Fatal(err)
		}
	}
	return stdout
}

// Launch starts a command that runs beside the test.
func Launch(t *testing.T, args ...string) *server.Server {
	t.Helper()
	return server.LaunchCommand(t, fmt.Sprint(args), exec.Command(server.Build(t), args...))
}

// Miss does something while a command cannot follow it.
func Miss(command *server.Server, meanwhile func()) {
	command.Signal(syscall.SIGSTOP)
	meanwhile()
	command.Signal(syscall.SIGCONT)
}

// Says runs the client, which has to end with a status and print all these texts.
func Says(t *testing.T, status int, args []string, texts ...string) {
	t.Helper()
	out, got := server.TryPando(t, args...)
	missing := func(text string) bool { return !strings.Contains(out, text) }
	if got != status || slices.ContainsFunc(texts, missing) {
		t.Fatalf("pando %s: status %d\n%swant status %d and %q", args, got, out, status, texts)
	}
}

// At returns the arguments for a command line at an endpoint, with patient timeouts.
func At(endpoint, line string) []string {
	return append([]string{"--timeout=1m", "--total-timeout=0", "--endpoints", endpoint}, strings.Fields(line)...)
}

// Intercepting is a proxy that first offers each request to a function, which may answer it.
func Intercepting(t *testing.T, s *server.Server, answer func(http.ResponseWriter, *http.Request) bool) string {
	to, _ := url.Parse(s.Endpoint)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !answer(w, r) {
			httputil.NewSingleHostReverseProxy(to).ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// ClientOf returns a patient v2 client of a server.
func ClientOf(t *testing.T, s *server.Server) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Restartable is a server that comes back at the same addresses.
func Restartable(t *testing.T) (s *server.Server, again func() *server.Server) {
	o := server.Options{Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
	s = server.Start(t, o)
	o.Dir = s.Dir
	return s, func() *server.Server { return server.Start(t, o) }
}

// Below returns the values below a directory, by their relative keys.
func Below(t *testing.T, c *client.Client, dir string) (map[string]string, error) {
	r, err := c.Get(t.Context(), dir, client.GetOptions{Recursive: true, Quorum: true})
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	r.Node.Walk(func(n *client.Node) {
		if !n.Dir {
			all[strings.TrimPrefix(n.Key, dir)] = n.Value
		}
	})
	return all, nil
}

// Saved returns the path of a temporary file with a text.
func Saved(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// SpaceOf returns the keys of one of a server's APIs, as a user with the password "pw" sees them.
func SpaceOf(t *testing.T, s *server.Server, v3 bool, user string) keyspace.Space {
	cfg := client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience, Username: user, Password: "pw"}
	if !v3 {
		c, err := client.New(cfg)
		must.Succeed(t, err)
		return &keyspace.V2{Client: c, Warn: func(string) {}}
	}
	space, err := keyspace.NewV3(cfg, func(string) {})
	must.Succeed(t, err)
	t.Cleanup(func() { _ = space.Close() })
	return space
}
