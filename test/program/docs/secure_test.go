//go:build long

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

var machinePrompt = regexp.MustCompile(`(?m)^([abc])\$ (.*)\n((?:[^abc\n].*\n|[abc][^$].*\n)*)`)

// TestSecureCluster follows the first sections of docs/clustering.md, on three machines that differ
// in their names and addresses.
func TestSecureCluster(t *testing.T) {
	need.Test(t, need.Program("openssl"))
	bin, work := t.TempDir(), t.TempDir()
	for _, name := range []string{"pando", "etcdctl"} {
		if err := os.Symlink(server.Build(t), filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	section, _, _ := strings.Cut(readPage(t, "docs/clustering.md"), "\n## What a client sees\n")
	machines, token, shell, commands := map[string]*managed.Member{}, "", "", 0
	for _, block := range strings.Split(section, "```console\n")[1:] {
		block, _, _ = strings.Cut(block, "```")
		for _, step := range machinePrompt.FindAllStringSubmatch(block, -1) {
			name, command, want := step[1], strings.ReplaceAll(step[2], "TOKEN", token), step[3]
			commands++
			if flags, starts := strings.CutSuffix(command, " &"); starts {
				machines[name] = managed.Launch(t, server.Options{Name: name, Bootstrap: strings.Fields(flags)[1:]})
				machines[name].Await(t)
				continue
			}
			if strings.HasPrefix(command, "eval ") {
				shell = command + "\n"
				continue
			}
			cmd := exec.Command("bash", "-ec", shell+command)
			cmd.Dir = work
			cmd.Env = append([]string{"PATH=" + bin + ":" + os.Getenv("PATH"), "PANDO_DATA_DIR=" + machines[name].Dir}, server.PatientClient...)
			cmd.Env = append(cmd.Env, server.PatientEtcdctl...)
			out, err := cmd.CombinedOutput()
			if want == "TOKEN\n" {
				token = strings.TrimSpace(string(out))
				want = token + "\n"
			}
			if err != nil || moments.ReplaceAllString(string(out), "") != moments.ReplaceAllString(want, "") {
				t.Fatalf("%s$ %s\n%v, and prints\n%s", name, step[2], err, out)
			}
		}
	}
	if commands < 11 {
		t.Errorf("only %d commands were found", commands)
	}
}
