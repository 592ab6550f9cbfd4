package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/test/harness/bucket"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// paste runs a recipe as a terminal does, without set -e, and then stops its background jobs. The
// directory dir stands for the root of the machine's files.
func paste(t *testing.T, dir, recipe string, env ...string) (string, error) {
	t.Helper()
	bin := t.TempDir()
	must.Succeed(t, os.Symlink(server.Build(t), filepath.Join(bin, "pando")))
	recipe = strings.NewReplacer("/var/", dir+"/var/", "/etc/", dir+"/etc/").Replace(recipe)
	cmd := exec.CommandContext(server.Context(t), "bash", "-c", "trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT\n"+recipe)
	cmd.Dir, cmd.WaitDelay = dir, time.Second
	cmd.Env = append(append(env, "PATH="+bin+":"+os.Getenv("PATH")), server.PatientClient...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// mockPrograms replaces all programs. Each call adds an x to the file calls, and fails if the file
// then equals $FAILING.
const mockPrograms = `PATH=/nonexistent calls=$PWD/calls
command_not_found_handle() { printf x >>"$calls"; echo output; [ "$(<"$calls")" != "$FAILING" ]; }
cd() { mocked; }
mountpoint() { false; }
: >calls >FILE >pando.snap
`

func TestRecipesStopAtTheirFirstFailure(t *testing.T) {
	need.Long(t)
	for _, name := range []string{
		"make-bucket", "install-bucket-secrets", "restore-file", "install-unit", "run-container", "upgrade-package",
		"back-to-etcd", "undo-move", "compose", "helm-tls", "helm-bucket", "helm-backup", "helm-restore-bucket",
		"helm-restore-file", "patch-etcd-pod", "restore-control-plane", "copy-directory", "copy-secure-directory", "rescue",
		"back-to-etcd-in-place", "move-to-disk", "compose-recover",
	} {
		dir, recipe := t.TempDir(), mockPrograms+manual.Block(t, name)
		must.Succeed(t, os.MkdirAll(dir+"/etc/default", 0o700))
		calls := func() int { return len(must.Read(t, dir+"/calls")) }
		if out, err := paste(t, dir, recipe); err != nil || calls() < 2 {
			t.Fatalf("%s without a failure: %v, after %d steps\n%s", name, err, calls(), out)
		}
		for step := calls(); step > 0; step-- {
			_, err := paste(t, dir, recipe, "FAILING="+strings.Repeat("x", step))
			if err == nil || calls() != step {
				t.Errorf("%s: step %d has failed, and the recipe ends after step %d with %v", name, step, calls(), err)
			}
		}
	}
}

func TestDrill(t *testing.T) {
	need.Long(t)
	url, key := "file://"+t.TempDir()+"?every=1s", bucket.NewKey(t)
	production := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	server.Put(t, production.Endpoint, "/app/k", "kept")
	must.Succeed(t, production.Stop())
	production = server.Start(t, server.Options{
		Dir: production.Dir, Client: server.FreeAddr(t), Args: []string{"--backup-url", url, "--backup-key", key},
	})
	server.Eventually(t, "a backup", func() error {
		return exec.Command(server.Build(t), "inspect", url, "--backup-key", key).Run()
	})
	for name, c := range map[string]struct{ key, address, failure string }{
		"success":       {key, server.FreeAddr(t), ""},
		"a wrong key":   {bucket.NewKey(t), server.FreeAddr(t), "key"},
		"a port in use": {key, strings.TrimPrefix(production.Endpoint, "http://"), "in use"},
	} {
		recipe := strings.NewReplacer("URL", url, "backup.key", c.key).Replace(manual.Block(t, "drill"))
		out, err := paste(t, t.TempDir(), recipe+"[ $? = 0 ] && pando rm -r /app", "PANDO_ENDPOINTS="+production.Endpoint,
			"PANDO_LISTEN_CLIENT_URLS=https://"+c.address, "PANDO_LISTEN_PEER_URLS=https://"+server.FreeAddr(t))
		works := c.failure == ""
		if (err == nil) != works || strings.Contains(out, "/app/k\n") != works || !strings.Contains(out, c.failure) {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
		server.AwaitAnswer(t, production.Endpoint+"/v2/keys/app/k", 200, "kept")
	}
}
