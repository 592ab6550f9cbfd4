package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
)

// machine replaces the programs by which the package's script would change this machine. $STATE is
// the service's SubState before the script, and the shell command in $MAIN_PID prints its process.
const machine = `
getent() { :; }
install() { :; }
sleep() { :; }
systemctl() {
	case $* in
	*MainPID*) echo "MainPID=$(eval "$MAIN_PID")" ;;
	*SubState*) echo "SubState=$STATE" ;;
	*is-active\ pando) [ "$STATE" = running ] ;;
	*is-active*|*is-enabled*) false ;;
	esac
}
env() { cat >/dev/null; "$HEALTH"; }
`

func TestPostinstallFailsIfTheServiceDoesNotRun(t *testing.T) {
	need.Test(t, need.Linux())
	script := machine + strings.NewReplacer(
		"/run/systemd/system", ".", "/usr/sbin/policy-rc.d", "./none", "update-alternatives", "true", "seq 30", "seq 2",
	).Replace(string(must.Read(t, filepath.Join(root, "packaging/postinstall.sh"))))
	for name, c := range map[string]struct {
		state, mainPID, health string
		status                 int
		says                   string
	}{
		"healthy":                {"running", "echo $$", "true", 0, "restarted, and healthy"},
		"without a quorum":       {"running", "echo $$", "false", 0, "not healthy"},
		"without a process":      {"running", "echo 0", "true", 1, "does not keep running"},
		"exits after its start":  {"running", "if mkdir asked 2>/dev/null; then echo $$; else echo 0; fi", "false", 1, "does not keep running"},
		"starts again and again": {"running", "echo >>starts; wc -l <starts", "false", 1, "does not keep running"},
		"a second try":           {"auto-restart", "echo 0", "false", 1, "does not keep running"},
		"a second try, mended":   {"auto-restart", "echo $$", "true", 0, "restarted, and healthy"},
		"still starting":         {"start", "echo $$", "false", 0, ""},
		"stopped, or new":        {"dead", "echo 0", "false", 0, "systemctl enable --now pando"},
	} {
		t.Run(name, func(t *testing.T) {
			sh := exec.Command("sh", "-c", script)
			sh.Dir, sh.Env = t.TempDir(), append(os.Environ(), "STATE="+c.state, "MAIN_PID="+c.mainPID, "HEALTH="+c.health)
			out, err := sh.CombinedOutput()
			if sh.ProcessState.ExitCode() != c.status || !strings.Contains(string(out), c.says) {
				t.Errorf("%v, want status %d and %q:\n%s", err, c.status, c.says, out)
			}
		})
	}
}
