//go:build long

package dns

import (
	"testing"

	"github.com/miekg/dns"

	"pando/test/harness/server"
)

const secondCluster = "already serves another cluster"

// A headless service in Kubernetes lists only the pods that exist.
func TestGrowingRecordsFoundNoSecondCluster(t *testing.T) {
	z, peers := serveHosts(t, 1)
	a := member(t, "a", hostName(0), peers[0])
	server.AwaitReady(t, a)
	for i := 1; i < 3; i++ {
		peers = append(peers, server.FreeAddr(t))
		z.add("SRV _etcd-server._tcp.example.test.", srv(hostName(i)+".", peers[i]))
		z.add("A "+hostName(i)+".", "127.0.0.1")
	}
	b, c := member(t, "b", hostName(1), peers[1]), member(t, "c", hostName(2), peers[2])
	b.Exits(t, 1, secondCluster, hostName(0))
	c.Exits(t, 1, secondCluster, hostName(0))
	server.Put(t, a.Endpoint, "/k", "v")
}

func TestHostsThatResolveLateFoundNoSecondCluster(t *testing.T) {
	z, peers := serveHosts(t, 5)
	z.fail(map[string]int{hostName(3) + ".": dns.RcodeNameError, hostName(4) + ".": dns.RcodeNameError})
	a, b := member(t, "a", hostName(0), peers[0]), member(t, "b", hostName(1), peers[1])
	server.AwaitReady(t, a, b)
	z.fail(nil)
	for i := 2; i < 5; i++ {
		member(t, hostName(i), hostName(i), peers[i]).Exits(t, 1, secondCluster)
	}
	server.Put(t, a.Endpoint, "/k", "v")
}
