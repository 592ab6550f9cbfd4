package proxy

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// strangers each take over a member's client address and peer address.
var strangers = map[string]func(t *testing.T, client, peer string){
	"another cluster": func(t *testing.T, client, peer string) {
		server.Start(t, server.Options{Name: "stranger", Client: client, Peer: peer})
	},
	"nginx": func(t *testing.T, client, peer string) {
		need.Test(t, need.Program("nginx"))
		dir := t.TempDir()
		file := filepath.Join(dir, "nginx.conf")
		text := "daemon off; master_process off; pid pid; events {} http { access_log off;" +
			"server { listen " + client + "; listen " + peer + "; return 404; } }"
		must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
		server.LaunchCommand(t, "nginx", exec.Command("nginx", "-p", dir, "-e", "stderr", "-c", file))
		server.AwaitAnswer(t, "http://"+peer, http.StatusNotFound, "nginx")
	},
	"an empty object": func(t *testing.T, client, peer string) {
		for _, address := range []string{client, peer} {
			l, err := net.Listen("tcp", address)
			must.Succeed(t, err)
			empty := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }
			s := httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(empty)}}
			s.Start()
			t.Cleanup(s.Close)
		}
	},
}

// A stranger takes the place of the proxy's member.
func TestStrangerIsNotBelieved(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for name, stranger := range strangers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
			c.Members()[0].MustPut("/k", "ours")
			p := server.Start(t, options(c.InitialCluster()))
			var known struct{ Endpoints []string }
			server.Until(t, "the proxy knows all members", func() bool {
				server.GetJSON(t, p.Endpoint+"/v2/config/local/proxy", &known)
				return len(known.Endpoints) == 3
			})
			replaced := c.Members()[slices.Index(cluster.Endpoints(c.Members()), known.Endpoints[0])]
			replaced.Kill()
			stranger(t, strings.TrimPrefix(replaced.Endpoint, "http://"), replaced.PeerAddress())
			server.AwaitAnswer(t, p.Endpoint+"/v2/keys/k", http.StatusOK, "ours")
			knows(t, p, c.Members()...)
		})
	}
}

func TestProxyFollowsARestore(t *testing.T) {
	need.Full(t)
	t.Parallel()
	c, p := start(t, 3)
	server.Put(t, p.Endpoint, "/k", "saved")
	c.SameTree()
	file := filepath.Join(t.TempDir(), "backup")
	server.Pando(t, "--endpoints", c.Members()[0].Endpoint, "backup", file)
	c.Restore(file)
	p.AwaitLog(t, "requests go there now")
	server.AwaitAnswer(t, p.Endpoint+"/v2/keys/k", http.StatusOK, "saved")
}

func TestProxyFollowsARestoreToOneMember(t *testing.T) {
	need.Full(t)
	t.Parallel()
	c, p := start(t, 3)
	knows(t, p, c.Members()...)
	m, file := c.Members()[0], filepath.Join(t.TempDir(), "backup")
	m.MustPut("/k", "saved")
	server.Pando(t, "--endpoints", m.Endpoint, "backup", file)
	c.KillAll()
	m.Wipe()
	alone := []string{"--name", m.Name, "--initial-cluster", m.Name + "=" + m.PeerURL}
	server.Pando(t, append([]string{"restore", file, "--data-dir", m.Dir}, alone...)...)
	m.Start(alone...)
	server.AwaitAnswer(t, p.Endpoint+"/v2/keys/k", http.StatusOK, "saved")
}
