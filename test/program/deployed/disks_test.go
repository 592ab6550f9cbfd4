//go:build long

package deployed

import (
	"strings"
	"testing"

	"pando/test/harness/hosts"
	"pando/test/harness/manual"
)

const restarts = "systemctl show --property NRestarts --value pando"

// startServer returns a single server that has the key /k.
func startServer(t *testing.T, settings ...string) *hosts.Machine {
	_, machines := startMachines(t, 1)
	m := machines[0]
	says(t, install(t, m), "systemctl enable --now pando")
	configure(m, settings...)
	m.Run(manual.Block(t, "enable-service"))
	m.Await("pando set /k kept", "kept")
	return m
}

// In the unit's sandbox the data directory is a mount point before its disk comes.
func TestLateDataDisk(t *testing.T) {
	m := startServer(t)
	moveToDisk(m)
	reboot(m)
	m.AwaitJournal("pando", "ready to serve")
	m.Run(mountData)
	m.Await("pando get /k", "kept")
	m.Run("pando set /k changed")
	if log := m.Journal("pando"); strings.Contains(log, "unmount") || strings.Contains(log, "writes are refused") {
		t.Errorf("the log alarms the operator:\n%s", log)
	}
}

func TestLateLogDisk(t *testing.T) {
	const mountLog = "mount --bind " + hosts.Disks + "/log /srv/log"
	m := startServer(t, "PANDO_REPAIR=true")
	appendTo(m, "/etc/systemd/system/pando.service.d/override.conf", manual.Block(t, "log-disk"))
	m.Run(`systemctl stop pando; systemctl daemon-reload; install -d -o pando /srv/log; ` + mountLog + `
		chown pando: /srv/log; mv /var/lib/pando/member/wal/* /srv/log; systemctl start pando`)
	m.Await("pando get /k", "kept")
	reboot(m)
	m.AwaitJournal("pando", "waits for its disk")
	m.Run(mountLog)
	m.Await("pando get /k", "kept")
}

// Without its disk the member needs its token, which has ended. It exits more often than systemd
// allows by default.
func TestJoinerOutlastsItsLateDisk(t *testing.T) {
	_, machines := startMachines(t, 2)
	a, b := machines[0], machines[1]
	startPair(t, a, b)
	a.Run("pando token revoke $(pando token list -o json | grep -o '\"id\": *\"[^\"]*' | cut -d'\"' -f4)")
	moveToDisk(b)
	reboot(b)
	for _, count := range []string{"3", "6"} { // each wait has its own patience
		b.Await("test $("+restarts+") -ge "+count, "")
	}
	b.Run(mountData)
	b.Await("pando get --quorum /x", "kept")
}
