//go:build long

package patroni

import (
	"slices"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestPatroniKeepsItsPrimaryBehindAProxy freezes the member that Patroni's proxy uses.
func TestPatroniKeepsItsPrimaryBehindAProxy(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for _, mode := range []string{"etcd", "etcd3"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			pandos := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
			proxy := server.Start(t, server.Proxy(pandos.InitialCluster()))
			d := newDatabase(t, pandos, v2{t, pandos}, 1)
			m := d.members[0]
			m.API, m.Hosts, m.Proxied = mode, strings.TrimPrefix(proxy.Endpoint, "http://"), true
			m.configure()
			d.step("bootstrap", d.bootstrap)
			d.awaitCycles(2)

			var order struct{ Endpoints []string }
			server.GetJSON(t, proxy.Endpoint+"/v2/config/local/proxy", &order)
			used := pandos.Members()[slices.Index(cluster.Endpoints(pandos.Members()), order.Endpoints[0])]
			used.Pause()
			d.step("a frozen member", func() { d.awaitCycles(3) })
			d.record("a frozen member")
			proxy.Said(t, "preferring other endpoints")
		})
	}
}
