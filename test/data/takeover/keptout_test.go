//go:build long

package takeover

import (
	"net/http"
	"testing"

	"pando/internal/cluster/etcd3"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A log in --wal-dir still looks like etcd's after a stopped move, so each start asks what the peers run.
// The member has to forget an etcd among them before the election, or it could send that etcd its log.
func TestRestartAfterAStoppedMoveKeepsEtcdOut(t *testing.T) {
	need.Test(t, need.Program("etcd"))
	t.Parallel()
	peers := map[string]string{"a": server.FreeAddr(t), "b": server.FreeAddr(t)}
	launch := func(binary, disk, name string, flags ...string) *server.Server {
		return server.Launch(t, server.Options{
			Binary: binary, Name: name, Dir: disk + "/" + name, Peer: peers[name],
			Bootstrap: []string{"--initial-cluster", "a=http://" + peers["a"] + ",b=http://" + peers["b"]},
			Args:      append(flags, "--enable-v2", "--wal-dir", disk+"/wal-"+name),
		})
	}
	disk, image := t.TempDir(), t.TempDir()
	runBoth := func(binary string) {
		both := []*server.Server{launch(binary, disk, "a"), launch(binary, disk, "b")}
		for _, s := range both {
			s.AwaitLog(t, "ready to serve client requests")
			must.Succeed(t, s.Ready(server.Patience))
		}
		for _, s := range both {
			server.Put(t, s.Endpoint, "/k", "1")
		}
		must.Succeed(t, both[0].Stop(), both[1].Stop())
	}
	runBoth("etcd")
	must.Run(t, "cp", "-Rp", disk+"/b", disk+"/wal-b", image)
	runBoth("")

	const noElection = "--election-timeout=50000"
	etcd := launch("etcd", image, "b", noElection)
	server.AwaitAnswer(t, etcd.Peer+"/version", http.StatusOK, `"etcdcluster":"3.4`)
	pando := launch("", disk, "a", noElection)
	pando.AwaitLog(t, "this is member a")
	server.AwaitAnswer(t, pando.Peer+"/version", http.StatusOK, etcd3.InFactPando)
}
