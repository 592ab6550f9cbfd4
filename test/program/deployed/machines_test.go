//go:build long

package deployed

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"pando/config"
	"pando/test/harness/hosts"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

const (
	asRoot   = `eval "$(pando env)"; `
	process  = "$(systemctl show --property MainPID --value pando)"
	health   = "curl --silent --fail http://127.0.0.1:2379/health"
	dataDisk = hosts.Disks + "/data"
	// mountData mounts a disk as a script does, of which systemd knows nothing beforehand.
	mountData = "mount --bind " + dataDisk + " /var/lib/pando"
)

// startMachines returns the machines a, b and so on, at 10.0.0.1 and the next addresses. Each has the
// package's file in its working directory. The test runs beside the others.
func startMachines(t *testing.T, count int) (*hosts.Network, []*hosts.Machine) {
	t.Parallel()
	network := hosts.NewNetwork(t)
	var machines []*hosts.Machine
	for _, name := range []string{"a", "b", "c"}[:count] {
		m := network.AddMachine(name)
		upload(t, m, server.Package(t), fmt.Sprintf("pando_%s_%s.deb", config.Version, runtime.GOARCH))
		machines = append(machines, m)
	}
	return network, machines
}

func upload(t *testing.T, m *hosts.Machine, file, name string) {
	must.Succeed(t, os.WriteFile(m.Path("/root/"+name), must.Read(t, file), 0o644))
}

// install returns all that apt and the package print.
func install(t *testing.T, m *hosts.Machine) string {
	line, _, _ := strings.Cut(forThisMachine(t, "install"), "\n")
	return m.Run("exec 2>&1; " + line)
}

func installLastRelease(t *testing.T, m *hosts.Machine) {
	upload(t, m, server.LastPackage(t), "earlier.deb")
	m.Run("apt install ./earlier.deb")
}

// upgrade returns all that is printed. Afterwards the unit has to run the installed program.
func upgrade(t *testing.T, m *hosts.Machine, unit string) string {
	t.Helper()
	out := m.Run("exec 2>&1; " + forThisMachine(t, "upgrade-package"))
	if _, err := m.Try("test /usr/bin/pando -ef /proc/$(systemctl show --property MainPID --value " + unit + ")/exe"); err != nil {
		t.Fatalf("the old program still runs after the upgrade: %v", err)
	}
	says(t, out, "restarted, and healthy")
	return out
}

func says(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Fatalf("%q is not in:\n%s", text, out)
		}
	}
}

// appendTo adds lines to a file of a machine.
func appendTo(m *hosts.Machine, file string, lines ...string) {
	m.Run(fmt.Sprintf("mkdir -p $(dirname %[1]s); cat >>%[1]s <<'END'\n%s\nEND", file, strings.Join(lines, "\n")))
}

func configure(m *hosts.Machine, lines ...string) { appendTo(m, "/etc/default/pando", lines...) }

// reboot kills all the machines, and then boots them.
func reboot(machines ...*hosts.Machine) {
	for _, m := range machines {
		m.PowerOff()
	}
	for _, m := range machines {
		m.PowerOn()
	}
}

// moveToDisk restarts the service with its data directory on a disk of its own.
func moveToDisk(m *hosts.Machine) {
	m.Run(`systemctl stop pando; cp -a /var/lib/pando/. ` + dataDisk + `
		find /var/lib/pando -mindepth 1 -delete; ` + mountData + `; systemctl start pando`)
}

// awaitDisk waits until the service has opened the database on that disk.
func awaitDisk(m *hosts.Machine) {
	m.Await("find -L /proc/"+process+"/fd -maxdepth 1 -samefile "+dataDisk+"/member/snap/db", "/fd/")
}
