package hosts

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// Disks is the directory in which a Machine has two spare file systems, data and log. A test mounts
// one with `mount --bind`. It keeps its files at a reboot, but is no longer mounted.
const Disks = "/srv/disks"

// hardware is the first process of the host around a container. $1 is the system to run, which gets a
// layer in memory on top, and $2 the host name.
const hardware = `mount -t tmpfs -o mode=755 none /run
mkdir /run/root /run/upper /run/work
mount -t overlay -o "lowerdir=$1,upperdir=/run/upper,workdir=/run/work" none /run/root
cd /run/root
for disk in data log; do mount -t tmpfs -o mode=700 --mkdir none .` + Disks + `/$disk; done
echo "$2" >etc/hostname
echo 127.0.0.1 localhost >etc/hosts
tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
` + idle

// nspawn boots the container in the host's network, and in the control groups that are its arguments.
// It ends with the nsenter that has started it.
const nspawn = `for group; do echo 0 >"$group/cgroup.procs"; done
exec setpriv --pdeathsig KILL systemd-nspawn --quiet --boot --directory=/run/root --register=no \
	--keep-unit --settings=no --resolv-conf=off --timezone=off --link-journal=no --console=pipe </dev/null`

// debian returns the directory that test/harness/install/debian.sh fills.
var debian = sync.OnceValues(func() (string, need.Lack) {
	const where = `"$(dirname "$(go env GOMOD)")"/test/harness/install/debian.sh --where`
	out, _ := exec.Command("sh", "-c", where).Output()
	dir := strings.TrimSpace(string(out))
	if _, err := os.Stat(dir); err != nil {
		return "", "needs a Debian for containers (make test-deployed installs one)"
	}
	return dir, ""
})

// Machine is a Debian 12 with systemd as process 1, in a container of systemd-nspawn. Its commands run
// as root in /root. Path takes its absolute names, and works while it is off too.
type Machine struct {
	*Host

	hardware  *Host
	container *server.Server
	init      string // the ID of the container's systemd, as the hardware sees it
}

// AddMachine boots a machine at a new address. A test that fails shows its journal.
func (n *Network) AddMachine(name string) *Machine {
	n.t.Helper()
	system, lack := debian()
	need.Test(n.t, need.Program("systemd-nspawn", "pgrep"), lack)
	m := &Machine{hardware: n.Boot(name, hardware, system, name)}
	m.Host = new(*m.hardware)
	n.t.Cleanup(func() {
		if n.t.Failed() {
			journal, _ := m.hardware.command(context.Background(), "journalctl", "--directory=var/log/journal",
				"--unit=pando", "--unit=etcd", "--lines=150", "--output=short-precise").CombinedOutput()
			n.t.Logf("the journal of %s:\n%s", name, journal)
		}
	})
	m.PowerOn()
	return m
}

// PowerOn boots the machine, and waits until its systemd takes commands.
func (m *Machine) PowerOn() {
	t := m.network.t
	t.Helper()
	groups := need.ControlGroup(t)
	m.container = m.hardware.Launch("sh", append([]string{"-ec", nspawn, "sh"}, groups...)...)
	t.Cleanup(m.PowerOff) // before its control groups are removed
	m.init = m.hardware.Await("pgrep --oldest --exact systemd", "")
	m.within = []string{"nsenter", "--target", m.init, "--mount", "--uts", "--ipc", "--pid", "env", "--chdir=/root"}
	m.Await("systemctl is-active basic.target", "active")
}

// PowerOff kills all processes of the machine at once. Unlike a power cut, that loses no cached write.
func (m *Machine) PowerOff() {
	if m.container.Running() {
		_ = m.hardware.command(context.Background(), "kill", "-KILL", m.init).Run() // Wait tells
		_ = m.container.Wait(server.Patience)                                       // it reports the signal
	}
}

// Journal returns what a unit has logged since the machine's last boot.
func (m *Machine) Journal(unit string) string { return m.Run(journal(unit)) }

// AwaitJournal waits until that includes a text.
func (m *Machine) AwaitJournal(unit, text string) { m.Await(journal(unit), text) }

func journal(unit string) string {
	return fmt.Sprintf("journalctl --boot --output=cat --unit=%s", unit)
}
