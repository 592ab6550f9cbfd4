//go:build long

package machines

import (
	"fmt"
	"testing"
	"time"

	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestPeerURLGivenLater has Vagrant's networks: machines reach each other by the second interface only.
func TestPeerURLGivenLater(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	a.Isolate()
	a.AddInterface("eth1", "10.8.0.1")
	b.AddInterface("eth1", "10.8.0.2")
	found(a)
	stop(a)
	a.start("--init", "--initial-advertise-peer-urls", "https://10.8.0.1:2380")
	a.await("the given URL", func() error {
		members, err := a.members()
		if err == nil && fmt.Sprint(members[0].PeerURLs) != "[https://10.8.0.1:2380]" {
			err = fmt.Errorf("the members are %v", members)
		}
		return err
	})
	b.start("--join", a.Await("pando token", ""), "--initial-advertise-peer-urls", "https://10.8.0.2:2380")
	b.holds("/first")
}

// TestTemporaryIPv6Address expects the member list to have the stable addresses.
func TestTemporaryIPv6Address(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	a.UseIPv6()
	b.UseIPv6()
	found(a, b)
}

// TestNameOfLoopback has the line that Debian puts into /etc/hosts.
func TestNameOfLoopback(t *testing.T) {
	_, a, _, _ := threeMachines(t)
	a.Rename("myhost")
	a.Run("echo 127.0.1.1 myhost >>/etc/hosts")
	a.plain = true
	a.start("--listen-peer-urls", "http://myhost:2380")
	a.write("/first")
	a.awaitLine(complaint, `127\.0\.1\.1`)
}

func TestJoinerBehindFirewall(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	found(a)
	open := b.DropIncoming(2380)
	a.admit(b)
	began := time.Now()
	b.awaitLine(complaint, "reach", b.url("2380"))
	timing.AtMost(t, "the warning", time.Since(began), noticeWithin)
	expectQuietLogs(a, b)
	open()
	awaitCluster(a, b)
}

func TestJoinerWithDeadProxy(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	found(a)
	const proxy = "127.0.0.1:3128"
	b.Env = append(b.Env, "https_proxy=http://"+proxy)
	a.admit(b)
	server.Until(t, "b to join, or to name the proxy", func() bool {
		timing.Hold(200 * time.Millisecond)
		return b.logged(complaint, "(?i)https_proxy|http://"+proxy) || b.putV2("/second") == nil
	})
}
