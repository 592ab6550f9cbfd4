//go:build long

package service

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// manager runs a systemd for one user in namespaces of its own, below a control group of the test's, and then the script with
// systemctl. The shell function `again OLD` waits for a main process other than OLD and prints its number.
const manager = `set -eu
mount -t tmpfs none /run
mkdir -p /run/systemd/system
/lib/systemd/systemd --user --log-target=console >"$HOME/log" 2>&1 &
ctl() { systemctl --user "$@"; }
pid() { ctl show pando.service -p MainPID --value; }
again() {
	while p=$(pid); [ "$p" = 0 ] || [ "$p" = "$1" ]; do sleep 0.02; done
	echo "$p"
}
until ctl is-system-running --quiet 2>/dev/null; do sleep 0.02; done
`

// runManaged gives the unit of docs/ another program, and settings unlike its own, and runs a script with a systemd that has it. It
// returns what that printed.
func runManaged(t *testing.T, program, script string, unlike ...string) string {
	t.Helper()
	need.Test(t, need.Root(), need.Program("systemctl", "unshare"))
	groups := need.ControlGroup(t)
	home := t.TempDir()
	text, err := os.ReadFile(unit)
	if err != nil {
		t.Fatal(err)
	}
	// What only a system's manager can do is left out: another user, and most of the walls around the service.
	kept := regexp.MustCompile(`(?m)^(\[Unit\]|\[Service\]|StartLimit.*|Type=.*|Restart.*|Timeout.*)$`).FindAllString(string(text), -1)
	service := strings.Join(kept, "\n") + "\nExecStart=" + program + "\n"
	service = regexp.MustCompile(`(?m)^RestartSec=.*`).ReplaceAllString(service, "RestartSec=10ms")
	service += strings.Join(unlike, "\n") + "\n"
	dir := filepath.Join(home, "config", "systemd", "user")
	for _, d := range []string{dir, filepath.Join(home, "run")} {
		if err := os.MkdirAll(d, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "pando.service"), []byte(service), 0o600); err != nil {
		t.Fatal(err)
	}
	enter := ""
	for _, g := range groups {
		enter += fmt.Sprintf("echo $$ >%s/cgroup.procs\n", g)
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-c", enter+`exec unshare --cgroup --mount --pid --fork --kill-child --mount-proc bash -c "$0"`,
		manager+script)
	cmd.Env = append(os.Environ(), "HOME="+home, "XDG_RUNTIME_DIR="+home+"/run", "XDG_CONFIG_HOME="+home+"/config")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(home, "log"))
		t.Fatalf("%v\n%s\n%s", err, out, log)
	}
	return string(out)
}

// The service is started again after signals that systemd takes for an ordinary end, and not when systemctl has stopped it.
func TestStartedAgain(t *testing.T) {
	out := runManaged(t, member(t), `
ctl start pando.service
p=$(pid)
for signal in HUP TERM INT; do
	kill -$signal "$p"
	p=$(again "$p")
	echo "again after $signal"
done
ctl stop pando.service
ctl show pando.service -p ActiveState --value
`)
	if want := "again after HUP\nagain after TERM\nagain after INT\ninactive\n"; out != want {
		t.Errorf("got %q, want %q", out, want)
	}
}

// A unit that starts again only what has failed does so after SIGHUP.
func TestStartedAgainOnFailure(t *testing.T) {
	out := runManaged(t, member(t), `
ctl start pando.service
p=$(pid)
kill -HUP "$p"
again "$p" >/dev/null
echo again
ctl stop pando.service
`, "Restart=on-failure")
	if out != "again\n" {
		t.Errorf("got %q", out)
	}
}

// member is the command line of a lone member.
func member(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("%s --data-dir %s --listen-client-urls http://127.0.0.1:0 --advertise-client-urls http://127.0.0.1:1 "+
		"--listen-peer-urls http://%[3]s --initial-advertise-peer-urls http://%[3]s --initial-cluster default=http://%[3]s",
		server.Build(t), t.TempDir(), server.FreeAddr(t))
}

// A member that was removed ends with status 0: the service stays down.
func TestRemovedStaysDown(t *testing.T) {
	out := runManaged(t, "/bin/sh -c 'systemd-notify --ready; exit 0'", `
ctl start pando.service || true
until ctl show pando.service -p NRestarts -p ActiveState | grep -qE '=(inactive|failed|[1-9][0-9]*)$'; do sleep 0.02; done
ctl show pando.service -p NRestarts -p ActiveState
`)
	if want := "NRestarts=0\nActiveState=inactive\n"; !strings.HasSuffix(out, want) {
		t.Errorf("got %q, want %q", out, want)
	}
}
