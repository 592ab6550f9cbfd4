//go:build long

package deployed

import (
	"testing"

	"pando/test/harness/hosts"
)

func startsAgainAfter(m *hosts.Machine, signal string) {
	old := m.Run("echo " + process)
	m.Run("kill -" + signal + " " + old)
	m.Await("systemctl is-active pando; test "+process+" != "+old+"; pando get /k", "kept")
}

// systemd takes these signals for an ordinary end.
func TestServiceStartsAgain(t *testing.T) {
	m := startServer(t)
	for _, signal := range []string{"HUP", "TERM", "INT"} {
		startsAgainAfter(m, signal)
	}
	says(t, m.Run("systemctl stop pando; systemctl show --property ActiveState pando"), "=inactive")

	// Other units often restart only what has failed.
	appendTo(m, "/etc/systemd/system/pando.service.d/override.conf", "[Service]", "Restart=on-failure")
	m.Run("systemctl daemon-reload; systemctl start pando")
	startsAgainAfter(m, "HUP")
}

// The unit retries without end, but the operator's command must still fail.
func TestRefusedStartIsReported(t *testing.T) {
	m := startServer(t)
	configure(m, "PANDO_HEARTBEAT_INTERVAL=abc")
	says(t, m.Run("! systemctl restart pando 2>&1"), "failed")
	m.AwaitJournal("pando", "PANDO_HEARTBEAT_INTERVAL")
}

func TestRemovedMemberStaysDown(t *testing.T) {
	_, machines := startMachines(t, 2)
	a, b := machines[0], machines[1]
	startPair(t, a, b)
	a.Run("pando member remove $(pando member list | grep 'name=b ' | cut -d: -f1)")
	b.Await("systemctl show --property ActiveState pando", "=inactive")
	if got := b.Run(restarts); got != "0" {
		t.Errorf("%s restarts", got)
	}
}

func TestUpgradeObeysThePolicy(t *testing.T) {
	m := startServer(t)
	const configureAgain = "chmod +x /usr/sbin/policy-rc.d; /var/lib/dpkg/info/pando.postinst configure"
	appendTo(m, "/usr/sbin/policy-rc.d", "#!/bin/sh", "exit 101")
	before := m.Run("echo " + process)
	says(t, m.Run(configureAgain), "the old program still runs")
	m.Run("test " + process + " = " + before)
	says(t, m.Run("sed -i s/101/0/ /usr/sbin/policy-rc.d; "+configureAgain), "restarted, and healthy")
}

// A playbook has to halt at the first member that does not survive its upgrade, also at a second try.
func TestUpgradeFailsIfTheServiceKeepsExiting(t *testing.T) {
	m := startServer(t)
	const configureAgain = "/var/lib/dpkg/info/pando.postinst configure 2>&1"
	configure(m, "PANDO_HEARTBEAT_INTERVAL=abc")
	// The script leaves a service alone while it starts, so no retry of systemd may meet the second try.
	appendTo(m, "/etc/systemd/system/pando.service.d/override.conf", "[Service]", "RestartSec=1h")
	for range 2 {
		says(t, m.Run("! "+configureAgain), "Upgrade no other member")
	}
	m.Run("sed -i /HEARTBEAT/d /etc/default/pando; " + configureAgain)
	m.Await("pando get /k", "kept")
}
