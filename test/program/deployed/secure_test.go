//go:build long

package deployed

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"pando/config"
	"pando/test/harness/hosts"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
)

const voters = asRoot + "ETCDCTL_API=3 etcdctl member list | grep -c 'false$'"

// startPair makes a secure cluster of two that has the key /x.
func startPair(t *testing.T, a, b *hosts.Machine) {
	install(t, a)
	install(t, b)
	a.Run("echo PANDO_INIT=true >>/etc/default/pando && systemctl enable --now pando")
	b.Run("echo PANDO_JOIN=" + a.Run("pando token") + " >>/etc/default/pando && systemctl enable --now pando")
	b.Await("pando set /x kept", "kept")
}

// recordArguments has the programs by which a script hands on variables log their command lines.
const recordArguments = `mkdir /tmp/bin
for p in sh env xargs sed printf; do
	printf '#!/bin/sh\necho "$@" >>/tmp/arguments\nexec %s "$@"\n' "$(which $p)" >/tmp/bin/$p
done
chmod +x /tmp/bin/*; PATH=/tmp/bin:$PATH
`

// TestSecureCluster forms a cluster of the last release by the manual, and starts Patroni on it. The
// cluster is then upgraded, and loses its first machine.
func TestSecureCluster(t *testing.T) {
	need.Test(t, need.Program("patroni"))
	network, machines := startMachines(t, 3)
	a, b, c := machines[0], machines[1], machines[2]
	for _, m := range machines {
		installLastRelease(t, m)
	}
	follow(t, machines, "secure-packages")
	b.Await(voters, "3")
	follow(t, machines, "program-certificate")
	section := manual.Block(t, "patroni-certificate")
	databases := []*hosts.Host{
		startPatroni(t, network, a, "two", section),
		startPatroni(t, network, a, "three", strings.Replace(section, "etcd:", "etcd3:", 1)),
	}
	b.Await(asRoot+"pando get /service/two/leader", "db-two")
	b.Await(asRoot+"ETCDCTL_API=3 etcdctl get /service/three/leader", "db-three")

	upgrade(t, a, "pando")
	upgrade(t, b, "pando")
	configure(c, "PANDO_BACKUP_DIR=/var/backups/pando", `ETCD_REMARK="it's; exit 1"`)
	says(t, c.Run(recordArguments+"dpkg --install pando_*.deb"), "restarted, and healthy") // apt would set PATH
	if seen := c.Run("cat /tmp/arguments"); strings.Contains(seen, config.TokenPrefix) {
		t.Errorf("the token was in a command line: %s", seen)
	}
	c.Await("ls /var/backups/pando", ".snap")

	a.PowerOff()
	for _, db := range databases {
		db.Await("patronictl -c test.yml edit-config --force --pg work_mem=7MB "+db.Name, "")
		db.Await("psql -h /tmp -U postgres -Atc 'SHOW work_mem'", "7MB")
	}
}

// TestLostDisk: the machine that had --init comes back as a member, and bootstraps no cluster.
func TestLostDisk(t *testing.T) {
	_, machines := startMachines(t, 3)
	a, b := machines[0], machines[1]
	for _, m := range machines {
		install(t, m)
	}
	follow(t, machines, "secure-packages")
	b.Run("! runuser -u nobody -- cat /etc/default/pando")
	b.Await("ls /var/lib/pando/backups", ".snap")
	b.Await(voters, "3")

	a.Run("systemctl stop pando && rm -r /var/lib/pando")
	follow(t, machines, "lost-disk")
	a.Await(voters, "3")
}

// patroni is a lone PostgreSQL. Its etcd section is the manual's.
const patroni = `scope: %[1]s
name: db-%[1]s
restapi: {listen: "127.0.0.1:8008", connect_address: "%[2]s:8008"}
bootstrap:
  dcs: {loop_wait: 1, postgresql: {parameters: {shared_buffers: 16MB}}}
  initdb: [no-sync, {locale: C}]
postgresql:
  listen: 127.0.0.1:5432
  connect_address: %[2]s:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /tmp/database
  pgpass: /tmp/pgpass
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  pg_hba: [local all all trust, host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
  parameters: {unix_socket_directories: /tmp}
%[3]s`

// databaseHost has this machine's programs, but neither its name server nor its directories.
const databaseHost = `mount -t tmpfs none /tmp; mount -t tmpfs none /etc/patroni
: >/tmp/resolv.conf; mount --bind /tmp/resolv.conf /etc/resolv.conf
cd /etc/patroni; echo ready; exec sleep infinity`

// startPatroni copies the files of `pando cert` to a new host, and starts Patroni there.
func startPatroni(t *testing.T, network *hosts.Network, from *hosts.Machine, scope, etcd string) *hosts.Host {
	db := network.Boot(scope, databaseHost)
	must.Succeed(t, os.CopyFS(db.Path(""), os.DirFS(from.Path("/root/patroni"))),
		os.WriteFile(db.Path("test.yml"), fmt.Appendf(nil, patroni, scope, db.Address, etcd), 0o644))
	db.Run("runuser -u postgres -- patroni test.yml >log 2>&1 &")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("Patroni on %s wrote:\n%s", scope, must.Read(t, db.Path("log")))
		}
	})
	return db
}
