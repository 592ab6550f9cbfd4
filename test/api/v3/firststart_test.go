package v3

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// twoOfThree starts two members of a new cluster and writes a key.
func twoOfThree(t *testing.T) (c *cluster.Cluster, third *cluster.Member) {
	t.Helper()
	c = cluster.New(t, cluster.Options{Size: 3, Direct: true, Binary: cluster.At(t, "")})
	two, third := c.Members()[:2], c.Members()[2]
	for _, m := range two {
		m.Launch()
	}
	c.AwaitReady(two...)
	expectPage(t, two[0], "/version", http.StatusOK, `{"etcdserver":"3.5.33","etcdcluster":"3.5.0"}`)
	client := content.Connect(t, two[0].Endpoint)
	if r, err := client.Status(server.Context(t), two[0].Endpoint); err != nil || r.DbSize == 0 {
		t.Errorf("the status before the first write: %v, %v", r, err)
	}
	if _, err := client.Put(server.Context(t), "a", "1"); err != nil {
		t.Fatal(err)
	}
	return c, third
}

func TestTwoOfThreeWrite(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c, third := twoOfThree(t)
	third.Start()
	sameKeys(t, c)
	c.SameTree()
	if log := third.Log(); strings.Contains(log, "alarm") {
		t.Errorf("the third member:\n%s", log)
	}
}
