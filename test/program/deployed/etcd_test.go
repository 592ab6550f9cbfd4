//go:build long

package deployed

import (
	"strings"
	"testing"

	"pando/test/harness/hosts"
	"pando/test/harness/manual"
)

// installEtcd leaves Debian's etcd running with its defaults, as its package does.
func installEtcd(m *hosts.Machine) { m.Run("apt install /srv/packages/*.deb") }

// startEtcds returns a cluster of three, and a client that writes to it.
func startEtcds(t *testing.T) (*hosts.Network, []*hosts.Machine, *client) {
	network, machines := startMachines(t, 3)
	for _, m := range machines {
		appendTo(m, "/etc/default/etcd",
			"ETCD_ENABLE_V2=true",
			`ETCD_LISTEN_CLIENT_URLS="http://0.0.0.0:2379"`,
			"ETCD_ADVERTISE_CLIENT_URLS=http://"+m.Address+":2379",
			"ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380",
			"ETCD_INITIAL_ADVERTISE_PEER_URLS=http://"+m.Address+":2380",
			"ETCD_INITIAL_CLUSTER=a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380")
		// The settings stay, and the start does not wait for a quorum.
		appendTo(m, "/etc/apt/apt.conf", `DPkg::Options { "--force-confold"; };`)
		appendTo(m, "/run/systemd/system/etcd.service.d/first.conf", "[Service]", "Type=simple")
		installEtcd(m)
		m.Run("rm -r /run/systemd/system/etcd.service.d; systemctl daemon-reload")
	}
	c := startClient(t, network, machines)
	c.check("the start of etcd")
	return network, machines, c
}

// replaceEtcd follows the guide, but does not remove etcd yet.
func replaceEtcd(t *testing.T, m *hosts.Machine) {
	m.Run(manual.Block(t, "copy-etcd-settings"))
	m.Run(manual.Block(t, "move-etcd-data"))
	m.Await(health, "true")
}

func finishMove(t *testing.T, m *hosts.Machine) {
	m.Await(manual.Block(t, "migrate-finish"), "")
}

func purgeEtcd(t *testing.T, machines ...*hosts.Machine) {
	t.Helper()
	for _, m := range machines {
		m.Run(manual.Block(t, "purge-etcd") + "! test -e /var/lib/etcd")
		if _, err := m.Try("test -d /var/lib/pando/member"); err != nil {
			t.Fatalf("the purge of etcd has left %s without data", m.Name)
		}
	}
}

func TestClusterMovesFromEtcd(t *testing.T) {
	_, machines, c := startEtcds(t)
	for _, m := range machines {
		install(t, m)
		m.Await("bash <<'END'\n"+manual.Block(t, "migrate-check")+"\nEND", "This cluster can move live")
	}
	for i, m := range machines {
		replaceEtcd(t, m)
		c.check("the move of " + m.Name)
		m.Run(manual.Block(t, "migrate-wait"))
		if i < len(machines)-1 {
			m.Await(manual.Session(t, "migrate-status")[0].Command, "directories agree on a, b and c")
		}
	}
	finishMove(t, machines[0])
	purgeEtcd(t, machines...)
	c.check("the purge")
	reboot(machines...)
	c.check("a reboot")
}

func TestMemberGoesBackToEtcd(t *testing.T) {
	_, machines, c := startEtcds(t)
	m := machines[0]
	install(t, m)
	replaceEtcd(t, m)
	c.check("the move")
	m.Run(manual.Block(t, "back-to-etcd"))
	c.check("the way back")
	reboot(m)
	c.check("a reboot")
	says(t, m.Run("ps -e -o comm"), "etcd")
	replaceEtcd(t, m)
	c.check("the second move")
}

// The commands that move a directory refuse a mount point while the old server still runs.
func TestServerWithItsOwnDiskMovesAndGoesBack(t *testing.T) {
	const etcdData = "/var/lib/etcd/default"
	_, machines := startMachines(t, 1)
	m := machines[0]
	installEtcd(m)
	appendTo(m, "/etc/default/etcd", "ETCD_ENABLE_V2=true")
	m.Run("systemctl stop etcd; mount --bind " + dataDisk + " " + etcdData + "; chown etcd: " + etcdData)
	m.Run("mkdir " + etcdData + "/lost+found; systemctl start etcd")
	install(t, m)
	m.Await("pando set /k kept", "kept")

	m.Run(manual.Block(t, "copy-etcd-settings"))
	move := manual.Block(t, "move-etcd-data")
	refuses(t, m, move, "etcd")
	m.Run("systemctl disable --now etcd; umount " + etcdData + "; " + mountData)
	m.Run(move[strings.Index(move, "chown"):])
	m.Await("pando get /k && pando set /k changed", "kept")
	m.Run(manual.Block(t, "link-etcdctl"))
	m.Run("/usr/local/bin/etcdctl backup --data-dir /var/lib/pando --backup-dir copy")

	refuses(t, m, manual.Block(t, "back-to-etcd"), "pando")
	m.Run(manual.Block(t, "back-to-etcd-in-place"))
	m.Await("pgrep --exact etcd && pando get /k", "changed")
}

// Debian has started etcd once in its default directory, which must not be taken for the data.
func TestServerWithItsOwnSettingsMoves(t *testing.T) {
	_, machines := startMachines(t, 1)
	m := machines[0]
	installEtcd(m)
	appendTo(m, "/etc/default/etcd", `ETCD_DATA_DIR="/var/lib/etcd/other"`,
		`DAEMON_ARGS="--enable-v2 --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://10.0.0.1:2379"`)
	m.Run("systemctl restart etcd; curl --fail http://127.0.0.1:2379/v2/keys/k -XPUT -d value=kept")

	out := install(t, m)
	says(t, out, "migration.md")
	if strings.Contains(out, "enable --now pando") {
		t.Errorf("the package advises a second server:\n%s", out)
	}
	replaceEtcd(t, m)
	purgeEtcd(t, m)
	says(t, m.Run("pando get /k; pando member list"), "kept", "name=a ", "clientURLs=http://10.0.0.1:2379")
}

func TestServerThatNoLongerStartsMoves(t *testing.T) {
	_, machines := startMachines(t, 1)
	m := machines[0]
	installEtcd(m)
	appendTo(m, "/etc/default/etcd", `ETCD_DATA_DIR="/var/lib/etcd/other"`,
		`DAEMON_ARGS="--enable-v2 --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://10.0.0.1:2379"`)
	m.Run("systemctl restart etcd; curl --fail http://127.0.0.1:2379/v2/keys/k -XPUT -d value=kept")
	m.Run("ln -sf /bin/false /usr/bin/etcd; ! systemctl restart etcd")
	install(t, m)
	says(t, m.Run(manual.Block(t, "copy-unit-settings")), "This cluster can move")
	m.Run(manual.Block(t, "move-etcd-data"))
	says(t, m.Run("pando get /k; pando member list"), "kept", "name=a ", "clientURLs=http://10.0.0.1:2379")
}

// etcd ignores the ETCD_DATA_DIR of Debian's unit, where its first start has left a stale member.
func TestServerWithAConfigurationFileMoves(t *testing.T) {
	_, machines := startMachines(t, 1)
	m := machines[0]
	installEtcd(m)
	appendTo(m, "/etc/etcd.yml", "name: node1", "data-dir: /var/lib/etcd/pg", "enable-v2: true")
	appendTo(m, "/etc/default/etcd", "ETCD_CONFIG_FILE=/etc/etcd.yml")
	m.Run("systemctl restart etcd; curl --fail http://127.0.0.1:2379/v2/keys/k -XPUT -d value=kept")
	install(t, m)
	for _, name := range []string{"copy-etcd-settings", "copy-unit-settings", "move-etcd-data"} {
		if _, err := m.Try("set +e; " + manual.Block(t, name)); err == nil {
			t.Fatalf("%s has not stopped", name)
		}
	}
	m.Run("systemctl is-active etcd; cp -r /var/lib/etcd/default /srv/stale; chown -R pando /srv/stale")
	for _, variable := range []string{"ETCD_DATA_DIR", "PANDO_DEFAULT_DATA_DIR"} { // this user cannot read etcd's data
		refusal := m.Run("! " + variable + "=/srv/stale runuser -u pando -- pando --config-file /etc/etcd.yml 2>&1")
		says(t, refusal, "cannot be read", "/var/lib/etcd/pg")
	}

	m.Run("grep -v data-dir /etc/etcd.yml >/etc/pando.yml")
	configure(m, "ETCD_CONFIG_FILE=/etc/pando.yml", "ETCD_DATA_DIR=/var/lib/etcd/pg")
	m.Run(manual.Block(t, "move-etcd-data"))
	m.Await("pando get /k", "kept")
}

// A stopped move of 1.3.0 wrote the drop-in while etcd still ran. The package must not complete it.
func TestPackageDoesNotRestartEtcd(t *testing.T) {
	_, machines := startMachines(t, 1)
	m := machines[0]
	installEtcd(m)
	const etcd = "pgrep --exact etcd"
	before := m.Run(etcd)
	appendTo(m, "/etc/systemd/system/etcd.service.d/pando.conf", "[Service]", "ExecStart=", "ExecStart=/usr/bin/pando")
	says(t, install(t, m), "DELETES /var/lib/etcd")
	if after := m.Run(etcd); after != before {
		t.Errorf("etcd was process %s, and is %s", before, after)
	}
}
