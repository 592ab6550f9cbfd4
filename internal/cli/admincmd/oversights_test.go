package admincmd_test

import (
	"os"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/clitest"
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
	server.Pando(t, "--endpoints", all[0].Endpoint, "--no-sync", "-u", "root:secret", "role", "grant", "guest", "--path", "/*", "--rw")
	awaitStatus(t, all[0].Endpoint, "Note: m2 does not serve the v2 API", "Note: Anybody may write")
}

func TestStatusNotesTheAPIWithoutPasswords(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for open, flags := range map[string][2]string{"v2": {" --v3", ""}, "v3": {"", " --v3"}} {
		s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--enable-v3", "--bcrypt-cost=4"}})
		protect := func(flag string) {
			clitest.Run(t, s, "-u root:pw user add root:pw"+flag, "-u root:pw auth enable"+flag)
			server.Until(t, "a status without the note", func() bool { // the server briefly reuses its last report
				out, _, _ := clitest.Try(t, s.Endpoint, "status")
				return strings.Contains(out, "leader") && !strings.Contains(out, "is in use")
			})
		}
		clitest.Run(t, s, "set /in/shared/k 1", "share /in/shared", "mkdir /empty", "set --v3 gone 1", "rm --v3 gone")
		protect(flags[0])
		clitest.Run(t, s, "set /k 1"+flags[1])
		awaitStatus(t, s.Endpoint, "Note: The "+open+" API is in use")
		protect(flags[1])
	}
}
