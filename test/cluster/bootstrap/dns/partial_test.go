//go:build long

package dns

import (
	"fmt"
	"testing"

	"github.com/miekg/dns"

	"pando/test/harness/server"
)

const (
	plainRecords  = "_etcd-server._tcp.example.test."
	secureRecords = "_etcd-server-ssl._tcp.example.test."
)

func hostName(i int) string { return fmt.Sprintf("node%d.pando.test", i) }

// serveHosts serves records for a number of members, and returns their peer addresses.
func serveHosts(t *testing.T, size int) (z *zone, peers []string) {
	z = serve(t, map[string][]string{})
	for i := range size {
		peers = append(peers, server.FreeAddr(t))
		z.add("SRV "+plainRecords, srv(hostName(i)+".", peers[i]))
		z.add("A "+hostName(i)+".", "127.0.0.1")
	}
	return z, peers
}

func (z *zone) fail(codes map[string]int) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.codes = codes
}

func TestPartOfTheRecordsFoundsNoCluster(t *testing.T) {
	one, two := hostName(1)+".", hostName(2)+"."
	for name, c := range map[string]struct {
		codes map[string]int
		says  string
	}{
		"two hosts are unknown":            {map[string]int{one: dns.RcodeNameError, two: dns.RcodeNameError}, "2 of the 3 hosts"},
		"the server fails for a host":      {map[string]int{two: dns.RcodeServerFailure}, "SRV discovery failed"},
		"the server fails for the records": {map[string]int{plainRecords: dns.RcodeServerFailure}, "SRV discovery failed"},
	} {
		t.Run(name, func(t *testing.T) {
			z, peers := serveHosts(t, 3)
			z.fail(c.codes)
			early := member(t, "a", hostName(0), peers[0])
			early.Exits(t, 1, c.says)
			z.fail(nil)
			again := member(t, "a", hostName(0), peers[0], "--data-dir", early.Dir)
			server.AwaitReady(t, again, member(t, "b", hostName(1), peers[1]))
			server.Put(t, again.Endpoint, "/k", "v")
		})
	}
}

// A resolver reports this failure if it tries the missing name under a search domain that fails.
func TestFailureForTheUnusedKindOfRecordStopsNobody(t *testing.T) {
	z, peers := serveHosts(t, 2)
	z.fail(map[string]int{secureRecords: dns.RcodeServerFailure})
	a, b := member(t, "a", hostName(0), peers[0]), member(t, "b", hostName(1), peers[1])
	server.AwaitReady(t, a, b)
	server.Put(t, a.Endpoint, "/k", "v")
}

// The name server also refuses the kind of record that it lacks, as dnsmasq does without an upstream.
func TestOneStaleRecordAmongFourIsLeftOut(t *testing.T) {
	z, peers := serveHosts(t, 4)
	z.fail(map[string]int{hostName(3) + ".": dns.RcodeNameError, secureRecords: dns.RcodeRefused})
	a, b := member(t, "a", hostName(0), peers[0]), member(t, "b", hostName(1), peers[1])
	server.AwaitReady(t, a, b)
	server.Put(t, a.Endpoint, "/k", "v")
	a.Said(t, "couldn't resolve host "+hostName(3))

	z.fail(map[string]int{hostName(2) + ".": dns.RcodeServerFailure, hostName(3) + ".": dns.RcodeNameError})
	proxy := member(t, "proxy", hostName(9), server.FreeAddr(t), "--proxy", "on")
	server.AwaitReady(t, proxy)
	server.Put(t, proxy.Endpoint, "/k", "through a proxy, which needs only one member")
}
