//go:build long

package etcd3

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/store/compat"
	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestComparisonUnderLoad asks for 100 verdicts beside each etcd, while keys change and expire. None
// may name an obstacle.
func TestComparisonUnderLoad(t *testing.T) {
	t.Parallel()
	for name, find := range map[string]func(*testing.T) string{
		"2.3": func(t *testing.T) string { return need.Etcd238(t) },
		"3.2": func(t *testing.T) string { return need.OldEtcd(t, "3.2") },
		"3.3": func(t *testing.T) string { return need.OldEtcd(t, "3.3") },
		"3.4": func(t *testing.T) string { return findEtcd(t).Path },
		"3.5": func(t *testing.T) string { return need.Etcd35(t) },
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Binary: cluster.At(t, find(t))})
			pando := c.Members()[0]
			awaitClusterVersion(t, pando)
			pando.MustPut("/binary", "\xff\xfe<")
			for _, m := range c.Members() {
				defer churn(t, m)()
			}
			at := " --endpoints " + pando.Endpoint
			for range 30 {
				run(t, 0, "migrate check --data-dir "+pando.Dir+at, "can move live")
			}
			pando.Stop()
			start(pando, cluster.At(t, ""), "--enable-v2")
			for range 70 {
				run(t, 0, "migrate status"+at, "agree on m0, m1 and m2", "can be exchanged")
			}
		})
	}
}

// awaitClusterVersion waits until a new cluster has its members' version. etcd first sets the oldest
// version that it supports, and raises the version a few seconds later.
func awaitClusterVersion(t *testing.T, m *cluster.Member) {
	t.Helper()
	var version struct{ Etcdserver string }
	must.Succeed(t, json.Unmarshal([]byte(server.Get(t, m.Endpoint+"/version")), &version))
	server.AwaitAnswer(t, m.Endpoint+"/version", http.StatusOK, `"etcdcluster":"`+compat.Minor(version.Etcdserver))
}

// churn sends every kind of write to a member. Many of the writes fail, which does not matter.
func churn(t *testing.T, m *cluster.Member) (stop func()) {
	random := seeds.Rand(t)
	return server.Repeat(t, 5*time.Millisecond, func(n int) {
		dir := fmt.Sprintf("/v2/keys/%s/%d", m.Name, random.IntN(5))
		key := fmt.Sprintf("%s/%d", dir, random.IntN(5))
		writes := [][2]string{
			{http.MethodPut, key}, {http.MethodPut, key + "?ttl=1"}, {http.MethodPut, key + "/deep/_hidden"},
			{http.MethodPut, key + "?ttl=2&refresh=true&prevExist=true"}, {http.MethodPut, key + "?prevExist=true"},
			{http.MethodPut, dir + "?dir=true&ttl=1&prevExist=true"}, {http.MethodPost, dir},
			{http.MethodPut, fmt.Sprintf("/v2/keys/brief/%d?ttl=1", n)},
			{http.MethodDelete, key}, {http.MethodDelete, dir + "?recursive=true"},
		}
		write, form := writes[random.IntN(len(writes))], keys.Form("value", fmt.Sprint(n))
		if strings.Contains(write[1], "refresh") || strings.Contains(write[1], "dir=") {
			form = nil
		}
		_, _ = m.Do(cluster.Request, write[0], write[1], form)
	})
}

// TestComparisonFindsDifferences changes the snapshot of a stopped etcd.
func TestComparisonFindsDifferences(t *testing.T) {
	t.Parallel()
	children := func(node any) map[string]any { return node.(map[string]any)["Children"].(map[string]any) }
	top := func(state map[string]any) map[string]any { return children(children(state["Root"])["1"]) }
	for name, c := range map[string]struct {
		change func(state map[string]any)
		says   string
	}{
		"a changed value": {func(s map[string]any) { top(s)["k0"].(map[string]any)["Value"] = "wrong" }, `1 in all, such as "/k0"`},
		"a missing key":   {func(s map[string]any) { delete(top(s), "k0") }, `1 in all, such as "/k0"`},
		"a shifted index": {func(s map[string]any) { s["CurrentIndex"] = s["CurrentIndex"].(float64) + 1 }, "DIFFER"},
	} {
		t.Run(name, func(t *testing.T) {
			g := startEtcds(t, 3, "--snapshot-count", "10")
			a, b := g.Members()[0], g.Members()[1]
			g.agree()
			g.exchange(a, g.pando)
			for i := range 30 {
				b.MustPut(fmt.Sprint("/k", i), "right")
			}
			b.Stop()
			run(t, 4, "migrate status --endpoints "+a.Endpoint, "m1 were not compared: no answer")
			content.ChangeSnapshot(t, b.Dir, c.change)
			b.Start()
			g.Settle()
			run(t, 5, "migrate status --endpoints "+a.Endpoint, "The v2 keys DIFFER between", c.says, "Do not continue")
			run(t, 5, "migrate status -o json --endpoints "+a.Endpoint, `"besideEtcd":true`, `"differences":[{"between":["m`)
			for _, m := range g.Members() {
				m.MustPut("/still", "serving")
			}
		})
	}
}
