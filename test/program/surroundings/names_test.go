//go:build long

package surroundings

import (
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"pando/test/harness/netns"
)

const (
	searchDomain = "corp.test"
	hostInDomain = "node.pando.test"
)

func TestMain(m *testing.M) { os.Exit(netns.RunWithResolver(m, "search "+searchDomain+"\n")) }

// serveNames runs the name server until the test ends. One test at a time may do so.
func serveNames(t *testing.T) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:53")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(resolve)) }) // it fails at Close
	t.Cleanup(func() {
		_ = conn.Close()
		serving.Wait()
	})
}

// resolve knows two hosts and the SRV records of publishSRV. It fails for the search domain, as a name
// server without its upstream does.
func resolve(w dns.ResponseWriter, query *dns.Msg) {
	question, reply := query.Question[0], new(dns.Msg).SetReply(query)
	header := dns.RR_Header{Name: question.Name, Rrtype: question.Qtype, Class: dns.ClassINET}
	port, isSRV := publishedPort(question.Name)
	switch name := strings.TrimSuffix(question.Name, "."); {
	case strings.HasSuffix(name, searchDomain):
		reply.Rcode = dns.RcodeServerFailure
	case isSRV:
		reply.Answer = []dns.RR{&dns.SRV{Hdr: header, Target: hostInDomain + ".", Port: port}}
	case name != "etcd" && name != hostInDomain:
		reply.Rcode = dns.RcodeNameError
	case question.Qtype == dns.TypeA:
		reply.Answer = []dns.RR{&dns.A{Hdr: header, A: net.IPv4(127, 0, 0, 1)}}
	}
	reply.Authoritative = true
	_ = w.WriteMsg(reply) // the client may have left
}

// srvPorts has the port of each SRV record, by the record's name.
var srvPorts sync.Map

// publishSRV returns a new domain whose only SRV record leads to an address.
func publishSRV(service, address string) (domain string) {
	tcp, _ := net.ResolveTCPAddr("tcp", address) // it has no name to look up
	domain = fmt.Sprintf("port%d.pando.test", tcp.Port)
	srvPorts.Store("_"+service+"._tcp."+domain+".", uint16(tcp.Port))
	return domain
}

func publishedPort(name string) (uint16, bool) {
	found, _ := srvPorts.Load(name)
	port, exists := found.(uint16)
	return port, exists
}
