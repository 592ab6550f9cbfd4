package proxy

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestProxyDoesNotWriteToAStranger(t *testing.T) {
	need.Long(t)
	t.Parallel()
	client, peer, elsewhere := server.FreeAddr(t), server.FreeAddr(t), server.FreeAddr(t)
	own := server.Start(t, server.Options{Name: "own", Client: client, Peer: peer})
	o := options("own=" + own.Peer)
	p := server.Start(t, o)
	server.Put(t, p.Endpoint, "/k", "ours")
	own.Kill()
	p.AwaitLog(t, "cannot refresh the member list")

	others := []string{"--initial-cluster", "x=http://" + peer + ",y=http://" + elsewhere}
	x := server.Launch(t, server.Options{Name: "x", Client: client, Peer: peer, Bootstrap: others})
	y := server.Launch(t, server.Options{Name: "y", Client: server.FreeAddr(t), Peer: elsewhere, Bootstrap: others})
	server.AwaitReady(t, x, y)
	file := filepath.Join(p.Dir, "proxy", "cluster")
	p.AwaitLog(t, "only another cluster answers", "remove "+file)
	server.Until(t, "the proxy refuses writes", func() bool {
		return status(t, "PUT", p.Endpoint+"/v2/keys/k?value=lost") == http.StatusServiceUnavailable
	})
	if got := status(t, "GET", x.Endpoint+"/v2/keys/k?quorum=true"); got != http.StatusNotFound {
		t.Errorf("a read at the stranger has status %d, want 404", got)
	}

	must.Succeed(t, p.Stop())
	must.Succeed(t, os.Remove(file)) // as the log advises
	o.Dir = p.Dir
	server.Put(t, server.Start(t, o).Endpoint, "/k", "followed")
}

func TestLastReleaseSharesTheProxysFile(t *testing.T) {
	need.Long(t)
	t.Parallel()
	member := server.Start(t, server.Options{})
	p := server.Start(t, options("default="+member.Peer))
	server.Put(t, p.Endpoint, "/k", "v")
	text, err := os.ReadFile(filepath.Join(p.Dir, "proxy", "cluster"))
	if err != nil || !strings.Contains(string(text), `"ID"`) {
		t.Fatalf("the file has %s (%v), want the cluster's ID", text, err)
	}
	for _, binary := range []string{server.LastRelease(t), ""} {
		must.Succeed(t, p.Stop())
		o := options("nobody=http://" + server.FreeAddr(t))
		o.Dir, o.Binary = p.Dir, binary
		p = server.Start(t, o)
		server.Put(t, p.Endpoint, "/k", "v")
	}
}
