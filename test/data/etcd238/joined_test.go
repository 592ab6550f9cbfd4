//go:build long

package etcd238

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// A cluster can also move by getting new members, of which none takes over a directory.
func TestV3StaysClosedAfterAMoveToNewMembers(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2, Insist: true, Binary: cluster.At(t, need.Etcd238(t))})
	etcds := c.Members()
	server.AwaitAnswer(t, etcds[0].Endpoint+"/version", http.StatusOK, `"etcdcluster":"2.3`)
	pando := c.Add(etcds[0])
	pando.Become(cluster.At(t, ""))
	pando.Start()
	pando.AwaitLog("etcdserver: published")
	for _, m := range etcds {
		c.AwaitLeader()
		c.Remove(m, pando)
	}
	if _, err := content.Connect(t, pando.Endpoint).Put(t.Context(), "stray", "1"); err == nil || !strings.Contains(err.Error(), "--enable-v3") {
		t.Errorf("a stray put: %v", err)
	}
}
