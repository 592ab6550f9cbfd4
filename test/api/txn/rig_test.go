package txn

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// caller talks to one server. Its methods fail the test.
type caller struct {
	*client.Client
	t testing.TB
}

func connect(t testing.TB, endpoint string) caller {
	c, err := client.New(client.Config{Endpoints: []string{endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	return caller{c, t}
}

func start(t *testing.T, args ...string) (*server.Server, caller) {
	s := server.Start(t, server.Options{Args: args})
	return s, connect(t, s.Endpoint)
}

func get(key string) client.Op        { return client.Op{Method: "GET", Key: key} }
func put(key, value string) client.Op { return client.Op{Method: "PUT", Key: key, Value: value} }
func remove(key string) client.Op     { return client.Op{Method: "DELETE", Key: key, Recursive: true} }

func (c caller) do(ops ...client.Op) []client.OpResult {
	c.t.Helper()
	results, err := c.Txn(c.t.Context(), ops...)
	must.Succeed(c.t, err)
	return results
}

// refuses wants an error with a text.
func (c caller) refuses(text string, ops ...client.Op) {
	c.t.Helper()
	if _, err := c.Txn(c.t.Context(), ops...); err == nil || !strings.Contains(err.Error(), text) {
		c.t.Fatalf("got %v, want %q", err, text)
	}
}

// files reads the keys below a directory, which may be missing.
func (c caller) files(dir string) map[string]string {
	c.t.Helper()
	r, err := c.Get(c.t.Context(), dir, client.GetOptions{Recursive: true, Quorum: true})
	if client.IsCode(err, client.CodeKeyNotFound) {
		return nil
	}
	must.Succeed(c.t, err)
	return filesIn(r.Node)
}

func filesIn(dir *client.Node) map[string]string {
	files := map[string]string{}
	dir.Walk(func(n *client.Node) {
		if !n.Dir {
			files[n.Key] = n.Value
		}
	})
	return files
}

// has wants the keys below a directory to be such as "/a:1 /b:2".
func (c caller) has(dir, want string) {
	c.t.Helper()
	if got := fmt.Sprint(c.files(dir)); got != "map["+want+"]" {
		c.t.Fatalf("%s has %.300s, want %.300s", dir, got, want)
	}
}

// pando runs a command with an input, and wants its output or its exit status to match a pattern.
func (c caller) pando(input, pattern string, args ...string) {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), server.Build(c.t), args...)
	cmd.Env = append([]string{"PANDO_ENDPOINTS=" + c.Endpoints()[0]}, server.PatientClient...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if (err != nil) != strings.Contains(pattern, "exit") || !regexp.MustCompile("(?s)"+pattern).MatchString(fmt.Sprint(string(out), err)) {
		c.t.Fatalf("%v: %.1000s%v; want %s", args, out, err, pattern)
	}
}
