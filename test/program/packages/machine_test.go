//go:build long

package packages

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// boot is the first process of a machine. /etc, /usr and /var are the real ones with a layer in
// memory on top, so nothing that is installed stays. The directory $2 appears as /run/shared.
//
// Its systemd is a user's, run by root: that obeys the whole unit, but does not set the kernel up as a
// system's would. It keeps state below XDG_CONFIG_HOME, and sees only the package's units.
const boot = `set -eu
hostname "$1"
mount -t tmpfs -o mode=755 none /run
mkdir /run/shared
mount --bind "$2" /run/shared
mount -t tmpfs none /tmp
for top in etc usr var; do
	mkdir -p /run/layers/$top /run/layers/$top.work
	mount -t overlay -o lowerdir=/$top,upperdir=/run/layers/$top,workdir=/run/layers/$top.work none /$top
done
rm -rf /var/lib/pando /var/backups/pando /etc/default/pando
mkdir -p /run/systemd/system /run/units /run/bin /run/manager
printf '[Unit]\n' | tee /run/units/default.target /run/units/multi-user.target >/run/units/basic.target
ln -s /usr/lib/systemd/system/pando.service /run/units/
ln -s /run/manager/systemd/inaccessible /run/systemd/
printf '#!/bin/sh\nXDG_RUNTIME_DIR=/run/manager exec %s --user "$@"\n' "$(command -v systemctl)" >/run/bin/systemctl
chmod +x /run/bin/systemctl
mkdir -p /run/units/pando.service.d
printf '[Service]\nStandardOutput=append:/run/shared/%s.log\n' "$1" >/run/units/pando.service.d/log.conf
XDG_RUNTIME_DIR=/run/manager XDG_CONFIG_HOME=/var/lib SYSTEMD_UNIT_PATH=/var/lib/systemd/user:/run/units \
	/lib/systemd/systemd --user --log-target=console >"/run/shared/$1-systemd.log" 2>&1 &
until /run/bin/systemctl show --property Version >/dev/null 2>&1; do sleep 0.02; done
chmod 666 /run/manager/systemd/notify
echo ready
wait`

// machine has its own network, host name, processes and files.
type machine struct {
	t     *testing.T
	name  string
	first *exec.Cmd // everything on the machine ends with it
}

// startMachines returns machines on one network, at 10.0.0.1, 10.0.0.2 and so on, which reaches nothing
// else. They share a directory, as /run/shared.
func startMachines(t *testing.T, shared string, names ...string) map[string]*machine {
	need.Test(t, need.Root(), need.Program("systemctl", "ip", "nsenter", "unshare"))
	groups := need.ControlGroup(t)
	router := begin(t, syscall.CLONE_NEWNET, "ip link add name lan type bridge && ip link set lan up && "+
		"ip address add 10.0.0.254/24 dev lan && echo ready && exec sleep infinity")
	all := map[string]*machine{}
	for i, name := range names {
		enter := "set -e\nmount --make-rprivate /\nmount -t proc proc /proc\n"
		for _, g := range groups {
			enter += fmt.Sprintf("mkdir %[1]s/%[2]s; echo $$ >%[1]s/%[2]s/cgroup.procs\n", g, name)
		}
		const own = syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC
		m := &machine{t, name, begin(t, own, enter+boot, name, shared)}
		run(t, "nsenter", "--net", "--target", fmt.Sprint(router.Process.Pid), "sh", "-ec", fmt.Sprintf(
			"ip link add name to-%[1]s type veth peer name eth0 netns %[2]d; ip link set dev to-%[1]s master lan up",
			name, m.first.Process.Pid))
		m.must(fmt.Sprintf("ip link set lo up; ip link set eth0 up; ip address add 10.0.0.%d/24 dev eth0; "+
			"ip route add default via 10.0.0.254", i+1))
		all[name] = m
	}
	t.Cleanup(func() {
		logs, _ := filepath.Glob(filepath.Join(shared, "*.log"))
		for _, name := range logs {
			if text, err := os.ReadFile(name); err == nil && t.Failed() {
				t.Logf("%s:\n%s", filepath.Base(name), text)
			}
		}
	})
	return all
}

// begin starts a script in new namespaces, and waits until it says that it is ready.
func begin(t *testing.T, namespaces uintptr, script string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("sh", append([]string{"-c", "exec 2>&1\n" + script, "sh"}, args...)...)
	cmd.Env, cmd.Dir = []string{"PATH=" + path}, "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: namespaces, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { end(cmd) })
	said := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(out).ReadString('\n') // it ends with the process
		said <- line
	}()
	ctx, cancel := context.WithTimeout(t.Context(), server.Patience)
	defer cancel()
	select {
	case line := <-said:
		if line != "ready\n" {
			t.Fatalf("%q: %s", args, line)
		}
	case <-ctx.Done():
		t.Fatalf("%q does not become ready", args)
	}
	return cmd
}

func end(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
	_ = cmd.Wait() // it may have been waited for already
}

const path = "/run/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// try runs a script as root in /run/shared, and returns what it writes to standard output.
func (m *machine) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(m.t.Context(), server.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--net", "--mount", "--pid", "--uts", "--ipc",
		"--target", fmt.Sprint(m.first.Process.Pid), "sh", "-ec", "cd /run/shared\n"+script)
	var complaints strings.Builder
	cmd.Env, cmd.Stderr, cmd.WaitDelay = []string{"PATH=" + path, "LC_ALL=C.UTF-8"}, &complaints, time.Second
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s# %s: %w\n%s%s", m.name, script, err, out, &complaints)
	}
	return strings.TrimSpace(string(out)), err
}

func (m *machine) must(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	if err != nil {
		m.t.Fatal(err)
	}
	return out
}

// await repeats a script until it succeeds, and writes a text.
func (m *machine) await(script, want string) {
	m.t.Helper()
	server.Eventually(m.t, m.name+"# "+script, func() error {
		out, err := m.try(script)
		if err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("%q is not in %q", want, out)
		}
		return err
	})
}
