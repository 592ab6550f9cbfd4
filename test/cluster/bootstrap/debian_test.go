//go:build long

package bootstrap

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// Debian's etcd-discovery, the program behind discovery.etcd.io, keeps its tokens in a Pando.
func TestEtcdDiscovery(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("discovery.etcd.io"))
	s := startService(t)
	addr := server.FreeAddr(t)
	cmd := exec.Command("/usr/bin/discovery.etcd.io", "--addr", addr, "--etcd", s.Endpoint, "--host", "http://"+addr)
	server.LaunchCommand(t, "etcd-discovery", cmd)

	var token string
	server.Eventually(t, "etcd-discovery", func() (err error) {
		token, err = server.FetchOK(http.DefaultClient, http.MethodGet, "http://"+addr+"/new?size=3", "")
		return err
	})
	a, b, c := node(t, "n1", token), node(t, "n2", token), node(t, "n3", token)
	server.AwaitReady(t, a, b, c)
	oneCluster(t, a, b, c)
	if got := s.registered(t, token[strings.LastIndexByte(token, '/')+1:]); len(got) != 3 {
		t.Errorf("registered: %v", got)
	}
	node(t, "n4", token, "--discovery-fallback", "exit").Exits(t, 1, "discovery: cluster is full")
}
