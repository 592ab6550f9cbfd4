//go:build long

package txn

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func etcd3(t testing.TB) string {
	need.Test(t, need.Program("etcd"))
	return "etcd"
}

// TestNoProgramSkipsATransaction: each etcd refuses a log with one, and starts after a
// clean stop.
func TestNoProgramSkipsATransaction(t *testing.T) {
	for name, program := range map[string]func(testing.TB) string{"etcd 2": need.Etcd238, "etcd 3": etcd3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			binary := program(t)
			s, c := start(t)
			o := server.Options{Binary: binary, Dir: s.Dir}
			if name == "etcd 3" {
				_, err := content.Connect(t, s.Endpoint).Put(t.Context(), "x", "1")
				must.Succeed(t, err)
				o.Args = []string{"--enable-v2"}
			}
			c.do(put("/a", "1"), put("/b", "2"))
			s.Kill()
			refusesToStart(t, o, ".touch: is a directory")

			unlocked := o
			unlocked.Dir = filepath.Join(t.TempDir(), "copy")
			must.Succeed(t, os.CopyFS(unlocked.Dir, os.DirFS(s.Dir)))
			for i, lock := range []string{"member/.touch", "member/snap/.touch"} {
				must.Succeed(t, os.Rename(filepath.Join(unlocked.Dir, lock), filepath.Join(t.TempDir(), fmt.Sprint(i))))
			}
			refusesToStart(t, unlocked, "a transaction that only pando can apply")

			must.Succeed(t, server.Start(t, server.Options{Dir: s.Dir}).Stop())
			c = connect(t, server.Start(t, o).Endpoint)
			c.refuses(client.ErrNoTxn.Error(), put("/c", "3"))
			c.has("/", "/a:1 /b:2")
		})
	}
}

func refusesToStart(t *testing.T, o server.Options, reason string) {
	t.Helper()
	s := server.Launch(t, o)
	if s.ExitCode(t) == 0 {
		t.Error("it has ended without an error")
	}
	s.Said(t, reason)
}

// TestOlderMemberGetsASnapshot: the log still says that the member runs this version.
func TestOlderMemberGetsASnapshot(t *testing.T) {
	t.Parallel()
	older := cluster.At(t, need.Etcd238(t))
	members := cluster.Start(t, cluster.Options{Size: 3, Insist: true})
	leader := members.AwaitLeader()
	late, c := members.Without(leader)[0], connect(t, members.Without(leader)[1].Endpoint)
	c.do(put("/a", "1"))
	members.SameTree()
	late.Stop()
	c.do(put("/a", "2"), put("/b", "2"))
	late.Become(older)
	late.Launch()
	server.Until(t, "a refusal that names the member", func() bool {
		_, err := c.Txn(t.Context(), put("/a", "3"), put("/b", "3"))
		return errors.Is(err, client.ErrNoTxn) && strings.Contains(err.Error(), "member "+late.Name)
	})
	members.SameTree()
	c.do(get("/a"), get("/b"))
	// etcd 2.3 reconnects to its peers after each snapshot, and loses what it forwards meanwhile.
	server.Until(t, "a write at the older member", func() bool {
		a, err := late.Put("/c", "4")
		return err == nil && a.OK()
	})

	late.Stop()
	late.Become(cluster.At(t, ""))
	late.Start()
	late.AwaitLog("published")
	c.do(put("/a", "5"), put("/b", "5"))
	connect(t, late.Endpoint).has("/", "/a:5 /b:5 /c:4")
}

func TestRefusedSwapWithoutTransactions(t *testing.T) {
	need.Full(t)
	inBothAPIs(t, server.Release(t, "1.0.0"), swapKeysAndDirectories)
}
