//go:build long

package deployed

import (
	"strings"
	"testing"

	"pando/test/harness/hosts"
	"pando/test/harness/manual"
)

// recoverAll follows "Recover" with one of its second steps, and one of its third. c's machine is off at first.
func recoverAll(t *testing.T, machines []*hosts.Machine, recover, rejoin string) {
	t.Helper()
	c := machines[2]
	c.Run("systemctl stop pando")
	follow(t, machines, "recover-compare", recover, rejoin)
	steps := manual.Session(t, rejoin)
	steps[0].Command = strings.Replace(steps[0].Command, "b http://10.0.0.2", "c http://10.0.0.3", 1)
	steps[1].Machine = "c"
	typeSteps(t, machines, steps)
	c.Await(voters, "3")
	c.Await("pando status", "No problems")
}

// The data is on mount points, and an earlier recipe has left a .keep that belongs to root.
func TestSecureClusterRecovers(t *testing.T) {
	const asApp = "pando --endpoints https://10.0.0.2:2379 --cacert app/ca.crt --cert app/app.crt --key app/app.key get /x"
	_, machines := startMachines(t, 3)
	a, b, c := machines[0], machines[1], machines[2]
	for _, m := range machines {
		install(t, m)
	}
	follow(t, machines, "secure-packages")
	b.Await(voters, "3")
	giveDisks(machines...)
	b.Run("mkdir -m 755 /var/lib/pando/.keep && pando cert app --out app --allow /")
	a.Run("pando backup FILE && mkdir saved && cp /var/lib/pando/pki/ca.* saved && pando set /x later")
	recoverAll(t, machines, "recover", "rejoin-token")
	b.Await(asApp, "later")

	// The mistake costs nothing, and systemd's retry brings the member back.
	c.Run("systemctl stop pando && pando recover --data-dir /var/lib/pando && ! systemctl start pando")
	c.Await("pando set /y 1 && pando status", "No problems")

	recoverAll(t, machines, "recover-file", "rejoin-token")
	b.Await(asApp, "1")

	// The new disk belongs to root.
	a.Run("systemctl stop pando && find /var/lib/pando -mindepth 1 -delete && chown root: /var/lib/pando")
	c.Run("systemctl stop pando")
	b.Run("systemctl stop pando")
	a.Run("pando recover FILE --ca saved --bump-index 900000000 --data-dir /var/lib/pando && systemctl start pando")
	follow(t, machines, "rejoin-token", "replace-member")
	b.Await(asApp, "1")

	recoverAll(t, machines, "recover-new-ca", "rejoin-token")
	b.Run("pando get /x && ! " + asApp)
}

// The directories were taken over from etcd, and b has its log on a disk of its own.
func TestClusterFromEtcdRecovers(t *testing.T) {
	_, machines, client := startEtcds(t)
	a, b := machines[0], machines[1]
	for _, m := range machines {
		install(t, m)
		replaceEtcd(t, m)
		m.Run(manual.Block(t, "migrate-wait"))
	}
	finishMove(t, a)
	appendTo(b, "/etc/systemd/system/pando.service.d/override.conf", manual.Block(t, "log-disk"))
	b.Run(`systemctl stop pando; systemctl daemon-reload; mount --bind --mkdir ` + hosts.Disks + `/log /srv/log
		chown pando: /srv/log; mv /var/lib/pando/member/wal/* /srv/log; systemctl start pando`)
	client.check("the move")

	recoverAll(t, machines, "recover", "rejoin-url")
	client.check("the recovery")
	b.Run("ls /srv/log/.keep-*/*.wal /var/lib/pando/.keep/*/member.before-pando")
	follow(t, machines, "replace-by-url")
	client.check("the replacement")
}
