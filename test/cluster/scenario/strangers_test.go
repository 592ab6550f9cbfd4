//go:build long

package scenario

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// These tests put real programs at a member's address, and between members. TestStrangers in the suite
// virtual states the law for many more strangers.

// startNginx serves an address with the directives of one location.
func startNginx(t *testing.T, address, location string) *server.Server {
	t.Helper()
	const settings = `daemon off; master_process off; pid pid; events {}
http {
	access_log off;
	client_body_temp_path a; proxy_temp_path b; fastcgi_temp_path c; uwsgi_temp_path d; scgi_temp_path e;
	server { listen %s; location / { %s } }
}`
	return startWithSettings(t, address, fmt.Sprintf(settings, address, location), "nginx", "-p", t.TempDir(), "-e", "stderr", "-c")
}

// startWithSettings runs a command whose last argument is a file with the settings, and waits until the program listens.
func startWithSettings(t *testing.T, address, settings, program string, args ...string) *server.Server {
	t.Helper()
	need.Test(t, need.Program(program))
	file := filepath.Join(t.TempDir(), "settings")
	must.Succeed(t, os.WriteFile(file, []byte(settings), 0o600))
	process := server.LaunchCommand(t, program, exec.Command(program, append(args, file)...))
	server.Until(t, program+" listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return process
}

// servesBothAPIs demands a write in each API of each member.
func servesBothAPIs(c *cluster.Cluster, members []*cluster.Member) {
	for _, m := range members {
		c.Await(m.Name+" to serve both APIs", cluster.Patience, func() error {
			if _, err := server.FetchOK(http.DefaultClient, "PUT", m.Endpoint+"/v2/keys/a?value=1", ""); err != nil {
				return err
			}
			_, err := server.FetchOK(http.DefaultClient, "POST", m.Endpoint+"/v3/kv/put", `{"key":"YQ=="}`)
			return err
		})
	}
}

func TestNginxRefusesAtAMembersAddress(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
	absent := c.Members()[0]
	absent.Stop()
	nginx := startNginx(t, absent.PeerAddress(), "deny all;")
	for _, m := range c.Without(absent) {
		m.AwaitLog(absent.PeerURL + " responds with status 403")
	}
	servesBothAPIs(c, c.Without(absent))
	nginx.Kill()
	absent.Start()
	servesBothAPIs(c, c.Members())
}

func TestJoinerBesideAnotherProgram(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]func(c *cluster.Cluster, address string) server.Options{
		"peer port of etcd": func(_ *cluster.Cluster, address string) server.Options {
			return server.Options{Binary: "etcd", Peer: address}
		},
		"client port of etcd": func(_ *cluster.Cluster, address string) server.Options {
			return server.Options{Binary: "etcd", Client: address}
		},
		"proxy": func(c *cluster.Cluster, address string) server.Options {
			o := server.Proxy(c.InitialCluster())
			o.Client = address
			return o
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			need.Test(t, need.Program("etcd"))
			c := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
			servesBothAPIs(c, c.Members())
			absent := c.Members()[0]
			absent.Stop()
			server.Start(t, at(c, absent.PeerAddress()))
			servesBothAPIs(c, c.Without(absent))
			c.Add(c.Members()[1]).Start()
			servesBothAPIs(c, c.Without(absent))
			for _, m := range c.Without(absent) {
				if status := server.Get(t, m.Endpoint+"/v2/migration"); !strings.Contains(status, `"besideEtcd":false`) {
					t.Errorf("%v has begun a move: %s", m, status)
				}
			}
		})
	}
}

// A member that was removed while it was down has only the others' refusals to go by.
func TestEtcdTellsOfARemoval(t *testing.T) {
	t.Parallel()
	debian := func(t testing.TB) string {
		need.Test(t, need.Program("etcd"))
		return "etcd"
	}
	for version, etcd := range map[string]func(testing.TB) string{"2.3": need.Etcd238, "3.4": debian, "3.5": need.Etcd35} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Binary: cluster.At(t, etcd(t))})
			removed := c.Members()[0]
			removed.Stop()
			removed.Become(cluster.At(t, ""))
			removed.Args = []string{"--enable-v2"}
			removed.Start()
			removed.Stop()
			c.Remove(removed, c.AwaitLeader(c.Without(removed)...))
			removed.Launch()
			removed.Process().Exits(t, 0, "permanently removed")
		})
	}
}

func TestMembersBehindReverseProxies(t *testing.T) {
	t.Parallel()
	for name, startProxy := range map[string]func(t *testing.T, front, back string){
		"nginx": func(t *testing.T, front, back string) {
			startNginx(t, front, "proxy_pass http://"+back+"; proxy_http_version 1.1; proxy_buffering off;")
		},
		"HAProxy": func(t *testing.T, front, back string) {
			need.Full(t)
			const settings = "listen peer\n mode http\n retries 0\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n bind %s\n server member %s\n"
			startWithSettings(t, front, fmt.Sprintf(settings, front, back), "haproxy", "-db", "-f")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.New(t, cluster.Options{Size: 3, Direct: true})
			for _, m := range c.Members() {
				front := server.FreeAddr(t)
				startProxy(t, front, m.PeerAddress())
				m.PeerURL = "http://" + front
			}
			c.StartAll("--initial-cluster", c.InitialCluster())
			servesBothAPIs(c, c.Members())

			removed := c.Members()[0]
			removed.Stop()
			servesBothAPIs(c, c.Without(removed))
			c.Remove(removed, c.Members()[1])
			removed.Launch()
			removed.Process().Exits(t, 0, "permanently removed")
			for _, m := range c.Members() {
				if strings.Contains(m.Log(), "is not the peer port") {
					t.Errorf("%v takes the reverse proxy of a stopped member for a stranger", m)
				}
			}
		})
	}
}
