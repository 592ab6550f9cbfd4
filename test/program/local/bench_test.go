//go:build long

package local

import (
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestBenchWithoutEndpoints(t *testing.T) {
	const (
		usual, other = "127.0.0.1:2379", "127.0.0.1:3379"
		bench        = "bin/pando bench put --count 1"
		asRoot       = `eval "$(bin/pando env)"; unset PANDO_DATA_DIR; `
		elsewhere    = "PANDO_ENDPOINTS=http://127.0.0.1:4379 "
	)
	dir := t.TempDir()
	linkProgram(t, dir)
	var m *managed.Member
	startMember := func(address string) {
		m = managed.Launch(t, server.Options{Client: address, Bootstrap: []string{"--init"}})
		m.Await(t)
	}
	expect := func(script string, status int, target, ignored string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir, cmd.Env = dir, append(environment(), "PANDO_DATA_DIR="+m.Dir)
		out, err := cmd.CombinedOutput()
		reached := strings.Contains(string(out), " to "+target+"\n")
		noted := strings.Contains(string(out), "ignores "+ignored)
		if cmd.ProcessState.ExitCode() != status || !reached || noted != (ignored != "") {
			t.Errorf("%s: %v\n%swant status %d, %s and a note about %q", script, err, out, status, target, ignored)
		}
	}

	startMember(usual)
	expect(bench, 0, "https://"+usual, "")
	expect(bench+" --v3", 0, "https://"+usual, "")
	expect(asRoot+bench, 0, "https://"+usual, "")
	// A run that names another server or user does not get root's certificate.
	expect(asRoot+elsewhere+bench, 1, "http://"+usual, "PANDO_ENDPOINTS")
	expect(asRoot+bench+" --username ann:secret", 1, "http://"+usual, "")
	expect(bench+" --endpoints http://"+usual, 1, "http://"+usual, "")

	// A plain server at the default address gets the load, whether the member runs or not.
	must.Succeed(t, m.Stop())
	server.Start(t, server.Options{Client: usual})
	expect(bench, 0, "http://"+usual, "")
	expect(elsewhere+bench, 0, "http://"+usual, "PANDO_ENDPOINTS")
	startMember(other)
	expect(asRoot+bench, 0, "http://"+usual, "ETCDCTL_ENDPOINTS")
}
