//go:build long

package docs

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestSecurityGuide runs docs/security.md. The machine a has a cluster that was made with --init, b has a
// server with etcd's flags, and ci has no server. They share a working directory.
func TestSecurityGuide(t *testing.T) {
	need.Test(t, need.Program("curl"))
	bin, work := t.TempDir(), t.TempDir()
	for _, name := range []string{"pando", "etcdctl"} {
		must.Succeed(t, os.Symlink(server.Build(t), filepath.Join(bin, name)))
	}
	must.Succeed(t, os.WriteFile(filepath.Join(work, "access.yaml"), []byte(manual.Block(t, "security-file")), 0o644))
	a := managed.Start(t, 1)[0]
	b := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	addresses := strings.NewReplacer("https://10.0.0.1:2379", a.Endpoint, "http://10.0.0.2:2379", b.Endpoint)
	variables := map[string][]string{"a": {"PANDO_DATA_DIR=" + a.Dir}, "b": {"ETCDCTL_ENDPOINTS=" + b.Endpoint}}
	run := func(blocks ...string) {
		t.Helper()
		for _, step := range manual.Session(t, blocks...) {
			if exported, exports := strings.CutPrefix(step.Command, "export "); exports {
				variables[step.Machine] = append(variables[step.Machine], strings.Fields(exported)...)
				continue
			}
			if step.Command == "pando --init &" {
				continue
			}
			cmd := exec.Command("bash", "-ec", addresses.Replace(step.Command))
			cmd.Dir = work
			cmd.Env = slices.Concat([]string{"PATH=" + bin + ":" + os.Getenv("PATH")},
				variables[step.Machine], server.PatientClient, server.PatientEtcdctl)
			out, err := cmd.CombinedOutput()
			if got := strings.ReplaceAll(string(out), " \n", "\n"); err != nil || masked(got) != masked(step.Output) {
				t.Errorf("%s$ %s\n%v, and prints\n%s", step.Machine, step.Command, err, out)
			}
		}
	}
	current := func(name string) *http.Client {
		return managed.HTTP(t, managed.TLS(t, filepath.Join(work, name), name))
	}
	reads := func(want bool, who string, c *http.Client) {
		t.Helper()
		c.CloseIdleConnections()
		if _, err := server.FetchOK(c, http.MethodGet, a.Endpoint+"/v2/keys/prod/db/url", ""); (err == nil) != want {
			t.Errorf("%s may read: %t, want %t (%v)", who, err == nil, want, err)
		}
	}

	run("security-give", "security-see")
	firstOfWeb, firstOfCI := current("web"), current("ci")
	reads(true, "web", firstOfWeb)
	run("security-rotate")
	reads(false, "web's first certificate", firstOfWeb)
	reads(false, "ci's first certificate", firstOfCI)
	reads(true, "web's second certificate", current("web"))
	run("security-take")
	reads(false, "the removed user", current("web"))
	reads(false, "the user without a role", current("dba"))
	reads(true, "ci", current("ci"))
	run("security-v2", "security-v3")
}
