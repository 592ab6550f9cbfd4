//go:build long

package deployed

import (
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/bucket"
	"pando/test/harness/hosts"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestLifeOfACluster begins with etcd, and then lets the last release run as etcd.service.
func TestLifeOfACluster(t *testing.T) {
	need.Test(t, need.Rclone())
	network, machines, c := startEtcds(t)
	for _, m := range machines {
		installLastRelease(t, m)
		runAsEtcdsService(m)
	}
	finishMove(t, machines[0])
	c.check("the move to the last release")

	for _, m := range machines {
		leaveEtcdsService(t, m, upgrade(t, m, "etcd"))
		c.check("the upgrade of " + m.Name)
	}
	purgeEtcd(t, machines...)
	c.check("the purge of etcd")

	reboot(machines...)
	c.check("the kill of all machines")

	configureBucket(t, network, machines)
	for _, m := range machines {
		configure(m, "PANDO_REPAIR=true")
		moveToDisk(m)
		m.Await(health, "true")
	}
	awaitUpload(t, machines)
	mountAllDisksLate(t, machines)
	c.check("the late disks")
	mountOneDiskLate(machines[2])
	c.check("one late disk")

	restoreFromBucket(t, machines, c)
	c.check("the restore")

	for _, m := range machines {
		says(t, m.Run("apt purge pando; ! pgrep --exact pando"), "/var/lib/pando is still there")
	}
	for _, m := range machines {
		install(t, m)
		configure(m, "PANDO_NAME="+m.Name, "PANDO_LISTEN_CLIENT_URLS=http://0.0.0.0:2379", "PANDO_LISTEN_PEER_URLS=http://0.0.0.0:2380")
		m.Run("systemctl enable --now pando")
	}
	c.check("a removal and a new installation")
}

// runAsEtcdsService keeps etcd's service, with its settings, user and data, and changes only the program.
func runAsEtcdsService(m *hosts.Machine) {
	appendTo(m, "/etc/systemd/system/etcd.service.d/pando.conf", "[Service]", "ExecStart=", "ExecStart=pando $DAEMON_ARGS")
	m.Run("systemctl stop etcd; systemctl daemon-reload; systemctl start etcd")
	m.Await(health, "true")
}

var indented = regexp.MustCompile(`(?m)(^    \S.*\n( {4,}.*\n)*)`)

// leaveEtcdsService runs the commands that the upgrade has printed.
func leaveEtcdsService(t *testing.T, m *hosts.Machine, printed string) {
	_, warning, _ := strings.Cut(strings.ReplaceAll(printed, "\r", ""), "WARNING")
	says(t, warning, "DELETES /var/lib/etcd")
	m.Run("test -d /var/lib/etcd/default/member; ! test -e /var/lib/pando/member") // the package has moved nothing
	m.Run(indented.FindString(warning))
	m.Await("systemctl is-active pando; "+health, "true")
}

// configureBucket starts an S3 server on the network, and gives the machines the manual's settings.
func configureBucket(t *testing.T, network *hosts.Network, machines []*hosts.Machine) {
	rclone, err := exec.LookPath("rclone")
	must.Succeed(t, err)
	store := network.Boot("store", `mkdir "$2/backups"; echo ready
		exec "$1" serve s3 --quiet --config= --addr=:9000 --auth-key="$3" "$2"`,
		rclone, t.TempDir(), bucket.ID+","+bucket.Secret)
	url := "s3://backups/pando?every=1s&endpoint=http://" + store.Address + ":9000"
	settings := manual.Block(t, "bucket-settings")
	settings = regexp.MustCompile(`s3://\S+`).ReplaceAllLiteralString(settings, url)
	key := machines[0].Run("age-keygen")
	for _, m := range machines {
		configure(m, settings)
		appendTo(m, "backup.key", key)
		appendTo(m, "credentials", "[default]", "aws_access_key_id="+bucket.ID, "aws_secret_access_key="+bucket.Secret)
		m.Run(manual.Block(t, "install-bucket-secrets"))
	}
}

// awaitUpload waits until the bucket has all writes that have been acknowledged so far.
func awaitUpload(t *testing.T, machines []*hosts.Machine) {
	const metric = "curl --silent http://127.0.0.1:2379/metrics | sed -n 's/^pando_offsite_last_success_timestamp_seconds //p'"
	now, asked := time.Now().Unix()+1, 0
	server.Eventually(t, "an upload", func() error {
		asked++
		last, err := strconv.ParseFloat(machines[asked%len(machines)].Run(metric), 64)
		if err == nil && int64(last) <= now {
			err = fmt.Errorf("the last one was at %.0f", last)
		}
		return err
	})
}

// mountAllDisksLate: the bucket keeps the empty members from bootstrapping a cluster, so they exit
// until their disks are there.
func mountAllDisksLate(t *testing.T, machines []*hosts.Machine) {
	reboot(machines...)
	asked := 0
	server.Until(t, "a member to refuse a new cluster", func() bool {
		asked++
		return strings.Contains(machines[asked%len(machines)].Journal("pando"), "--restore")
	})
	for _, m := range machines {
		m.Run(mountData)
	}
	for _, m := range machines {
		awaitDisk(m)
	}
}

// mountOneDiskLate: the member is replaced beneath its mount point, and again on its disk.
func mountOneDiskLate(m *hosts.Machine) {
	reboot(m)
	m.AwaitJournal("pando", "repaired this member")
	m.Run(mountData)
	m.Await("journalctl --boot --unit=pando | grep -c 'repaired this member'", "2")
	awaitDisk(m)
}

// restoreFromBucket loses every disk. The client pauses, because a bucket lacks the writes since the
// last upload.
func restoreFromBucket(t *testing.T, machines []*hosts.Machine, c *client) {
	resume := c.pause()
	awaitUpload(t, machines)
	for _, m := range machines {
		m.Run("systemctl disable pando")
	}
	reboot(machines...)
	resume()
	for _, m := range machines {
		configure(m, "PANDO_RESTORE=latest")
		m.Run("rm -r /var/lib/pando " + dataDisk + "/*; systemctl enable pando; systemctl start --no-block pando")
	}
}
