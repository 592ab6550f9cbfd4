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

// TestNoProgramSkipsATransaction: each older program refuses a log with one, and starts after a
// clean stop.
func TestNoProgramSkipsATransaction(t *testing.T) {
	for name, older := range map[string]struct {
		binary func(testing.TB) string
		reason string
	}{
		"before v3": {server.ReleaseFunc(server.BeforeV3), "does not know"},
		"1.0.0":     {server.ReleaseFunc("1.0.0"), "does not know"},
		"1.1.0":     {server.ReleaseFunc("1.1.0"), "does not know"},
		"etcd 2":    {need.Etcd238, ".touch: is a directory"},
		"etcd 3":    {etcd3, ".touch: is a directory"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			binary := older.binary(t)
			s, c := start(t)
			o := server.Options{Binary: binary, Dir: s.Dir}
			if name == "etcd 3" {
				_, err := content.Connect(t, s.Endpoint).Put(t.Context(), "x", "1")
				must.Succeed(t, err)
				o.Args = []string{"--enable-v2"}
			}
			c.do(put("/a", "1"), put("/b", "2"))
			s.Kill()
			refusesToStart(t, o, older.reason)

			unlocked := o
			unlocked.Dir = filepath.Join(t.TempDir(), "copy")
			must.Succeed(t, os.CopyFS(unlocked.Dir, os.DirFS(s.Dir)))
			for i, lock := range []string{"member/.touch", "member/snap/.touch"} {
				must.Succeed(t, os.Rename(filepath.Join(unlocked.Dir, lock), filepath.Join(t.TempDir(), fmt.Sprint(i))))
			}
			if strings.HasPrefix(name, "etcd") {
				refusesToStart(t, unlocked, "a transaction that only pando can apply")
			}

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

// TestOlderMemberGetsASnapshot: the log still says that the member runs this version, or nothing.
func TestOlderMemberGetsASnapshot(t *testing.T) {
	for name, binary := range map[string]func(testing.TB) string{
		"1.0.0 comes back":  server.ReleaseFunc("1.0.0"),
		"1.1.0 comes back":  server.ReleaseFunc("1.1.0"),
		"1.1.0 joins":       server.ReleaseFunc("1.1.0"),
		"etcd 2 comes back": need.Etcd238,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			older := cluster.At(t, binary(t))
			members := cluster.Start(t, cluster.Options{Size: 3, Insist: true})
			leader := members.AwaitLeader()
			late, c := members.Without(leader)[0], connect(t, members.Without(leader)[1].Endpoint)
			c.do(put("/a", "1"))
			if members.SameTree(); strings.HasSuffix(name, "joins") {
				late = members.Add(leader)
			} else {
				late.Stop()
			}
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
		})
	}
}

func TestOlderMajorityGoesOnWithoutATransaction(t *testing.T) {
	t.Parallel()
	older := cluster.At(t, server.Release(t, "1.1.0"))
	members := cluster.Start(t, cluster.Options{Size: 3, Insist: true, Args: []string{"--election-timeout=1000", "--request-timeout=2s"}})
	leader := members.AwaitLeader()
	others := members.Without(leader)
	leader.MustPut("/a", "1")
	members.SameTree()
	for _, m := range others {
		m.Kill()
	}
	connect(t, leader.Endpoint).refuses("", put("/a", "2"), put("/b", "2"))
	for _, m := range others { // the first one can elect only the longer log
		m.Become(older)
		m.Launch()
		members.AwaitLeader(leader, m)
	}
	server.Until(t, "a write", func() bool {
		a, err := others[0].Put("/c", "3")
		return err == nil && a.OK()
	})
	members.SameTree()
	connect(t, leader.Endpoint).has("/", "/a:1 /c:3")
}

// TestTransactionDoesNotStallADowngrade: it arrives while the quorum's other member is exchanged.
func TestTransactionDoesNotStallADowngrade(t *testing.T) {
	t.Parallel()
	older := cluster.At(t, server.Release(t, "1.1.0"))
	members := cluster.Start(t, cluster.Options{Size: 3, Steady: true, Args: []string{"--request-timeout=5s"}})
	leader := members.AwaitLeader()
	others := members.Without(leader)
	leader.MustPut("/a", "1")
	members.SameTree()
	for _, m := range others {
		m.Stop()
		leader.AwaitLog(m.Name + " has stopped")
	}
	connect(t, leader.Endpoint).refuses("", put("/a", "2"), put("/b", "2"))
	for _, m := range []*cluster.Member{others[0], leader} {
		m.Kill()
		m.Become(older)
		m.Launch("--election-timeout=1000")
		server.Eventually(t, "a write", func() error {
			_, err := m.Put("/c", "3")
			return err
		})
	}
	connect(t, leader.Endpoint).has("/", "/a:1 /c:3")
}

func TestRefusedSwapWithoutTransactions(t *testing.T) {
	inBothAPIs(t, server.Release(t, "1.1.0"), swapKeysAndDirectories)
}
