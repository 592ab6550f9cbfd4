//go:build long

package deployed

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/hosts"
	"pando/test/harness/manual"
)

// giveDisks moves each machine's data to a mount point, which also has files that are not Pando's.
func giveDisks(machines ...*hosts.Machine) {
	for _, m := range machines {
		moveToDisk(m)
		m.Run("mkdir -m 700 /var/lib/pando/lost+found; touch /var/lib/pando/.bash_history")
	}
}

// refuses checks that a recipe fails, and leaves a unit running.
func refuses(t *testing.T, m *hosts.Machine, recipe, unit string) {
	t.Helper()
	if _, err := m.Try("set +e; " + recipe); err == nil {
		t.Fatalf("this recipe has not failed:\n%s", recipe)
	}
	m.Run("systemctl is-active " + unit)
}

// rebootInTurn reboots one machine at a time. Its disk is in /etc/fstab by then.
func rebootInTurn(machines []*hosts.Machine) {
	for _, m := range machines {
		appendTo(m, "/etc/fstab", dataDisk+" /var/lib/pando none bind")
		m.Await("systemctl is-enabled pando && pando status", "No problems")
		m.Run("systemctl stop pando")
		reboot(m)
		m.Await("mountpoint /var/lib/pando && systemctl is-active pando", "active")
	}
}

// The log has a mount point of its own too. Only root can read a backup that root has taken.
func TestRestoreFromAFile(t *testing.T) {
	m := startServer(t)
	appendTo(m, "/etc/systemd/system/pando.service.d/override.conf", manual.Block(t, "log-disk"))
	m.Run(`systemctl stop pando; systemctl daemon-reload; mount --bind --mkdir ` + hosts.Disks + `/log /srv/log
		chown pando: /srv/log; mv /var/lib/pando/member/wal/* /srv/log; mkdir /srv/log/lost+found`)
	giveDisks(m)
	setAside := withSetAside(t, manual.Block(t, "before-restore"))
	recipe := "set +e; export PANDO_ENDPOINTS=http://127.0.0.1:1; " + manual.Block(t, "restore-file")
	m.Run("pando backup whole; head -c 200 whole >FILE; pando set /k later")
	m.Run(setAside + "set_aside /srv/log")
	if _, err := m.Try(recipe); err == nil {
		t.Fatal("the recipe succeeds with half a backup")
	}
	m.Run("! systemctl is-active pando")
	m.Run("mv whole FILE; " + recipe)
	m.Await("pando get /k", "kept")

	refuses(t, m, setAside, "pando")
	m.Run("test -d /var/lib/pando/.keep/old/member && grep -r later /srv/log/.keep/old")
}

// TestRestoreFromADirectory: a write that no backup has, and a program's certificate, outlast the
// recipe. After a theft, the same recipe without its step 3 locks that certificate out.
func TestRestoreFromADirectory(t *testing.T) {
	const asApp = "pando --endpoints https://10.0.0.2:2379 --cacert /var/lib/pando/pki/ca.crt --cert app/app.crt --key app/app.key get /x"
	_, machines := startMachines(t, 2)
	a, b := machines[0], machines[1]
	startPair(t, a, b)
	giveDisks(a, b)
	a.Await("ls /var/lib/pando/backups", ".snap")
	b.Run("pando set /x later && pando cert app --out app --allow /")
	follow(t, machines, "restore-secure")
	b.Await(asApp, "later")
	b.Run("cmp app/ca.crt /var/lib/pando/pki/ca.crt")

	for _, m := range machines {
		m.Run("cd /var/lib/pando/.keep; mv old first")
	}
	typeSteps(t, machines, slices.DeleteFunc(manual.Session(t, "restore-secure"), func(step manual.Step) bool {
		return strings.Contains(step.Command, "pki/ca.*")
	}))
	b.Await("pando get --quorum /x", "later")
	b.Run("! cmp app/ca.crt /var/lib/pando/pki/ca.crt && ! " + asApp)
}

// loseQuorum follows "When most members are lost", although two of the three members survive.
func loseQuorum(t *testing.T, machines []*hosts.Machine, rejoin string) {
	machines[1].Await("pando set /x 1", "1")
	machines[2].Run("systemctl stop pando")
	follow(t, machines, "lost-quorum-compare", "lost-quorum-force", "lost-quorum-check", rejoin)
	machines[0].Await("pando get --quorum /x", "1")
}

func TestSecureServerGrowsAndLosesItsQuorum(t *testing.T) {
	_, machines := startMachines(t, 3)
	a, c := machines[0], machines[2]
	startPair(t, a, machines[1])
	install(t, c)
	join := "PANDO_JOIN=" + a.Run("pando token")
	configure(c, join)
	c.Run(manual.Block(t, "enable-service"))
	a.Run("sed -i s/PANDO_INIT=true/" + join + "/ /etc/default/pando")
	c.Await(voters, "3")
	giveDisks(machines...)
	rebootInTurn(machines)
	c.Await("pando get --quorum /x", "kept")
	loseQuorum(t, machines, "lost-quorum-join")
}

// growToThree follows "From one server to three" with etcd's flags.
func growToThree(t *testing.T, machines []*hosts.Machine) {
	first, cluster := machines[0], "PANDO_INITIAL_CLUSTER=node1=http://10.0.0.1:2380"
	for i, m := range machines {
		install(t, m)
		configure(m, fmt.Sprint("PANDO_NAME=node", i+1), "PANDO_LISTEN_CLIENT_URLS=http://0.0.0.0:2379")
	}
	first.Run(manual.Block(t, "enable-service"))
	first.Await("pando set /k kept", "kept")
	follow(t, machines, "open-to-peers")
	for i, m := range machines[1:] {
		name, url := fmt.Sprint("node", i+2), "http://"+m.Address+":2380"
		cluster += "," + name + "=" + url
		first.Run("pando member add " + name + " " + url)
		configure(m, cluster, "PANDO_INITIAL_CLUSTER_STATE=existing",
			"PANDO_LISTEN_PEER_URLS="+url, "PANDO_INITIAL_ADVERTISE_PEER_URLS="+url)
		m.Run(manual.Block(t, "enable-service"))
	}
	configure(first, cluster, "PANDO_INITIAL_CLUSTER_STATE=existing")
	first.Await(voters, "3")
}

func TestPlainServerGrowsAndRecovers(t *testing.T) {
	_, machines := startMachines(t, 3)
	growToThree(t, machines)
	giveDisks(machines...)
	rebootInTurn(machines)

	follow(t, machines, "replace-by-hand")
	machines[2].Await(voters, "3")
	loseQuorum(t, machines, "lost-quorum-add")

	machines[0].Run("pando backup FILE")
	for _, m := range machines[1:] {
		upload(t, m, machines[0].Path("/root/FILE"), "FILE")
	}
	for _, m := range machines {
		m.Run("cd /var/lib/pando/.keep; [ ! -e old ] || mv old first")
		m.Run(withSetAside(t, manual.Block(t, "before-restore")))
	}
	for i, m := range machines {
		names := strings.NewReplacer("--name a", fmt.Sprint("--name node", i+1), "a=", "node1=", "b=", "node2=", "c=", "node3=")
		m.Run(names.Replace(manual.Block(t, "restore-member")))
	}
	machines[2].Await("pando get --quorum /k", "kept")
}
