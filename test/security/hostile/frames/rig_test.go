//go:build long

package frames

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// way is how the frames reach a member.
type way struct {
	name       string
	tls, proxy bool
}

var ways = []way{{"plain", false, false}, {"TLS", true, false}, {"proxy", false, true}, {"proxy with TLS", true, true}}

// rig has the processes of a way, and a well-behaved client.
type rig struct {
	t         *testing.T
	processes []*server.Server // the member, and then the proxy if there is one
	endpoint  string           // of the last process
	trust     *tls.Config
	web       *http.Client
	rpc       *clientv3.Client
}

func newRig(t *testing.T, w way) *rig { return newRigWith(t, w, server.Options{}) }

// newRigWith gives each process the flags and variables of base.
func newRigWith(t *testing.T, w way, base server.Options) *rig {
	g := &rig{t: t}
	o := base
	if w.tls {
		o = server.Secure(t, base.Args...)
		o.Env = base.Env
	}
	if w.proxy {
		member := server.Start(t, base)
		g.processes = append(g.processes, member)
		proxy := server.Proxy("default=" + member.Peer)
		o.Name, o.Bootstrap = proxy.Name, proxy.Bootstrap
	}
	s := server.Start(t, o)
	g.processes = append(g.processes, s)
	g.endpoint, g.trust, g.web = s.Endpoint, o.TLS, server.HTTPClient(o.TLS)
	g.rpc = content.ConnectWith(t, clientv3.Config{Endpoints: []string{g.endpoint}, TLS: o.TLS})
	g.mustServe(bigKey, strings.Repeat("v", bigBytes))
	return g
}

// dial returns a connection for HTTP/2, and the socket below it.
func (g *rig) dial() (net.Conn, *net.TCPConn) {
	socket := server.Dial(g.t, g.endpoint)
	if g.trust == nil {
		return socket, socket
	}
	config := g.trust.Clone()
	config.ServerName, config.NextProtos = "127.0.0.1", []string{"h2"}
	config.CurvePreferences = []tls.CurveID{tls.X25519} // the cheapest
	return tls.Client(socket, config), socket
}

// mustServe writes a key in both APIs.
func (g *rig) mustServe(key, value string) {
	g.t.Helper()
	status, text, err := server.Fetch(g.web, "PUT", g.endpoint+"/v2/keys/"+key, "value="+value, "Content-Type", server.FormType)
	if err != nil || status > http.StatusCreated {
		g.t.Fatalf("a well-behaved client got %d %s, %v", status, text, err)
	}
	_, err = g.rpc.Put(server.Context(g.t), key, value)
	must.Succeed(g.t, err)
}

// awaitEmptyBudget waits until the member holds nothing for any client. A proxy has no such metric.
func (g *rig) awaitEmptyBudget() {
	g.t.Helper()
	server.Eventually(g.t, "the budget is released", func() error {
		for _, resource := range []string{"memory", "streams", "watchers"} {
			if used := g.budgetUsed(resource); used != 0 {
				return fmt.Errorf("%s: %v", resource, used)
			}
		}
		return nil
	})
}

// budgetUsed returns how much of a resource the member has charged to its clients.
func (g *rig) budgetUsed(resource string) int64 {
	page, err := server.FetchOK(g.web, "GET", g.processes[0].Endpoint+"/metrics", "")
	must.Succeed(g.t, err)
	used, err := server.ParseMetric(page, `pando_budget_used{resource="`+resource+`"}`)
	must.Succeed(g.t, err)
	return int64(used)
}

// stopCleanly also fails for a panic from which a process has recovered.
func (g *rig) stopCleanly() {
	g.t.Helper()
	for _, s := range slices.Backward(g.processes) {
		must.Succeed(g.t, s.Stop())
		if strings.Contains(s.Log(), "panic") {
			g.t.Error("the log has a panic")
		}
	}
}
