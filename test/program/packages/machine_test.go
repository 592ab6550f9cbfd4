//go:build long

package packages

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/hosts"
	"pando/test/harness/need"
)

// boot is the first process of a machine. /etc, /usr and /var are the real ones with a layer in
// memory on top, so nothing that is installed stays. The directory $2 appears as /run/shared.
//
// Its systemd is a user's, run by root: that obeys the whole unit, but does not set the kernel up as a
// system's would. It keeps state below XDG_CONFIG_HOME, and sees only the package's units.
const boot = `set -u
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
cd /run/shared
echo ready
wait`

// startMachines returns hosts with systemd on one network. They share a directory, as /run/shared.
func startMachines(t *testing.T, shared string, names ...string) map[string]*hosts.Host {
	need.Test(t, need.Program("systemctl"))
	network, groups := hosts.NewNetwork(t), need.ControlGroup(t)
	all := map[string]*hosts.Host{}
	for _, name := range names {
		var enter string
		for _, g := range groups {
			enter += fmt.Sprintf("mkdir %[1]s/%[2]s; echo $$ >%[1]s/%[2]s/cgroup.procs\n", g, name)
		}
		all[name] = network.Boot(name, "/run/bin", enter+boot, name, shared)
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
