//go:build long

package treecmd_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestV3WithEtcd: keys go to a real etcd and back, and can be removed there when it is full.
func TestV3WithEtcd(t *testing.T) {
	need.Test(t, need.Program("etcd"))
	binary, err := exec.LookPath("etcd")
	if err != nil {
		t.Fatal(err)
	}
	t.Parallel()
	etcd := server.Start(t, server.Options{Binary: binary, Args: []string{"--enable-v2", "--quota-backend-bytes", "500000"}})
	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	clitest.Run(t, s, "set --ttl 1h /app/a 1", "set /app/b/c 2", "export /app --to-etcd3 "+etcd.Endpoint)
	clitest.Run(t, etcd, "mv --v3 -r /app /moved", "mirror --v3 --once "+etcd.Endpoint+"/moved "+s.Endpoint+"/back")
	if got := clitest.Run(t, s, "get --v3 -r /back"); got != "/back/a\t1\n/back/b/c\t2\n" {
		t.Errorf("came back as %q", got)
	}
	server.Until(t, "etcd is full", func() bool {
		_, said, _ := clitest.Try(t, etcd.Endpoint, "set --v3 large "+strings.Repeat("v", 100_000))
		return strings.Contains(said, "space exceeded")
	})
	if left := clitest.Run(t, etcd, "rm --v3 large", "rm --v3 -r /moved", "ls --v3"); left != "" {
		t.Errorf("%q is left", left)
	}
}

// TestV3MirrorOfALostSource: a source that comes back without its data empties no destination.
func TestV3MirrorOfALostSource(t *testing.T) {
	t.Parallel()
	o := server.Options{Client: server.FreeAddr(t)}
	s, to := server.Start(t, o), server.Start(t, server.Options{})
	clitest.Run(t, s, "set --v3 /a/key 1")
	mirror := clitest.Launch(t, "mirror", "--v3", "--prune", "--timeout", "1m", s.Endpoint+"/a", to.Endpoint+"/a")
	mirror.AwaitLog(t, "1 created")
	s.Kill()
	server.Start(t, o)
	mirror.AwaitLog(t, "the source is missing")
	clitest.Run(t, to, "get --v3 /a/key")
}

// TestV3MirrorLeases: a key has the same lease at the destination, and gets it back if it ends there.
// Without --prune, too, the copy goes when the lease ends at the source.
func TestV3MirrorLeases(t *testing.T) {
	t.Parallel()
	s, to := server.Start(t, server.Options{}), server.Start(t, server.Options{})
	etcdctl := func(at *server.Server, args ...string) string {
		said, _ := server.Etcdctl(t, append(args, "--endpoints", at.Endpoint)...).Output() // what is missing is reported
		return string(said)
	}
	leaseOf := func(at *server.Server) string {
		said, _, _ := clitest.Try(t, at.Endpoint, "get --v3 -o extended /a/key")
		return regexp.MustCompile(`\b[0-9a-f]{16}\b`).FindString(said)
	}
	mirror := clitest.Launch(t, "mirror", "--v3", "--timeout", "1m", s.Endpoint, to.Endpoint)
	mirror.AwaitLog(t, "0 created")
	lease := ""
	copied := func() bool { // renews the lease, or makes a new one if a busy machine has let it end
		if !strings.Contains(etcdctl(s, "lease", "keep-alive", "--once", lease), "keepalived") {
			clitest.Run(t, s, "set --v3 --ttl 3 /a/key held")
			lease = leaseOf(s)
		}
		return lease != "" && leaseOf(to) == lease
	}
	server.Until(t, "the copy has the lease", copied)
	server.Until(t, "the copy is revoked", func() bool {
		return copied() && strings.Contains(etcdctl(to, "lease", "revoke", lease), "revoked")
	})
	server.Until(t, "the copy is back", copied)
	etcdctl(s, "lease", "revoke", lease)
	server.Until(t, "the copy goes", func() bool { return !strings.Contains(clitest.Run(t, to, "ls --v3"), "/a") })
}

// TestV3MirrorLogsInLate: a destination gets v2's passwords while a mirror with root's login runs.
// The mirror then logs in to copy a reserved lease ID.
func TestV3MirrorLogsInLate(t *testing.T) {
	t.Parallel()
	o := server.Options{Args: []string{"--bcrypt-cost=4"}}
	s, to := server.Start(t, o), server.Start(t, o)
	clitest.Run(t, s, "share /shared", "user add root:pw", "auth enable")
	clitest.Run(t, to, "share /shared")
	asRoot := strings.NewReplacer("://", "://root:pw@").Replace
	mirror := clitest.Launch(t, "mirror", "--v3", "--timeout", "1m", asRoot(s.Endpoint)+"/a", asRoot(to.Endpoint)+"/a")
	mirror.AwaitLog(t, "0 created")

	clitest.Run(t, to, "user add root:pw", "auth enable")
	clitest.Run(t, s, "-u root:pw set --v3 --ttl 600 /a/key 1")
	server.Until(t, "the key is copied", func() bool {
		if !mirror.Running() {
			t.Fatal("the mirror has ended")
		}
		value, _, _ := clitest.Try(t, to.Endpoint, "get --v3 /a/key")
		return value == "1\n"
	})
}
