package admincmd_test

import (
	"os"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// The server keeps its old pair, and would not survive a restart.
func TestStatusOfARenewalWithoutItsKey(t *testing.T) {
	need.Long(t)
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	pair, renewed := ca.Sign(t, certs.Leaf{}), ca.Sign(t, certs.Leaf{})
	s := server.Start(t, server.Options{PeerTLS: true, Args: []string{"--peer-cert-file", pair.Cert, "--peer-key-file", pair.Key}})
	must.Succeed(t, os.Rename(renewed.Cert, pair.Cert))
	awaitStatus(t, s.Endpoint, "cannot load its new certificate files")
	must.Succeed(t, os.Rename(renewed.Key, pair.Key))
	server.Until(t, "the end of the problem", func() bool {
		out, _ := server.TryPando(t, "status", "--endpoints", s.Endpoint)
		return strings.Contains(out, "leader") && !strings.Contains(out, "certificate files")
	})
}

func TestStatusNotesOversights(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	all := c.Members()
	all[2].Stop()
	all[2].Launch("--enable-v2=false")
	server.Pando(t, "--endpoints", all[0].Endpoint, "--no-sync", "user", "add", "root:secret")
	server.Pando(t, "--endpoints", all[0].Endpoint, "--no-sync", "auth", "enable")
	awaitStatus(t, all[0].Endpoint, "Note: m2 does not serve the v2 API", "Note: Anybody may write")
}
