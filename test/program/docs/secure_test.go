//go:build long

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/manual"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestSecureCluster follows the first sections of docs/clustering.md, on three machines that differ
// in their names and addresses.
func TestSecureCluster(t *testing.T) {
	need.Test(t, need.OpenSSL())
	bin, work := t.TempDir(), t.TempDir()
	for _, name := range []string{"pando", "etcdctl"} {
		if err := os.Symlink(server.Build(t), filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	machines, token := map[string]*managed.Member{}, ""
	for _, step := range manual.Session(t, "secure-cluster", "program-certificate", "browser-certificate") {
		name, command, want := step.Machine, strings.ReplaceAll(step.Command, "TOKEN", token), step.Output
		if flags, starts := strings.CutSuffix(command, " &"); starts {
			machines[name] = managed.Launch(t, server.Options{Name: name, Bootstrap: strings.Fields(flags)[1:]})
			machines[name].Await(t)
			continue
		}
		cmd := exec.Command("bash", "-ec", command)
		cmd.Dir = work
		cmd.Env = append([]string{"PATH=" + bin + ":" + os.Getenv("PATH"), "PANDO_DATA_DIR=" + machines[name].Dir}, server.PatientClient...)
		cmd.Env = append(cmd.Env, server.PatientEtcdctl...)
		out, err := cmd.CombinedOutput()
		if want == "TOKEN\n" {
			token = strings.TrimSpace(string(out))
			want = token + "\n"
		}
		if err != nil || moments.ReplaceAllString(string(out), "") != moments.ReplaceAllString(want, "") {
			t.Fatalf("%s$ %s\n%v, and prints\n%s", name, step.Command, err, out)
		}
	}
}
