//go:build long

package etcd3

import "testing"

func TestHistoryNamesTheMembersThatRunEtcd(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 3)
	pando, etcd := g.Members()[0], g.Members()[1]
	g.exchange(pando, g.pando)
	etcd.MustPut("/a", "1")
	run(t, 0, "history /a --endpoints "+pando.Endpoint, "set", "member "+etcd.Name+" keeps no records")
}
