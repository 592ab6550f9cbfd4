package clientcmd_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/network/endpoint/identity"
	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// twins are two single servers with the same IDs. Both advertise the URLs of local, as two machines
// with default settings do. peer is where remote really listens for peers.
func twins(t *testing.T) (local, remote *server.Server, peer string) {
	advertised, peer := server.FreeAddr(t), server.FreeAddr(t)
	local = server.Start(t, server.Options{Client: server.FreeAddr(t), Peer: advertised})
	remote = server.Start(t, server.Options{Client: server.FreeAddr(t), Peer: peer, Args: []string{
		"--advertise-client-urls", local.Endpoint, "--initial-advertise-peer-urls", "http://" + advertised,
		"--initial-cluster", "default=http://" + advertised,
	}})
	return local, remote, "http://" + peer
}

func startProxy(t *testing.T, peer string) *server.Server {
	o := server.Proxy("a=" + peer)
	o.Client = server.FreeAddr(t)
	p := server.Launch(t, o)
	p.AwaitLog(t, "listening for client requests")
	return p
}

func TestTheNamedServerIsUsed(t *testing.T) {
	need.Long(t)
	t.Parallel()
	local, remote, peer := twins(t)
	for _, api := range []string{"", "--v3 "} {
		clitest.Run(t, local, api+"set /app/k local")
		clitest.Run(t, remote, api+"set /app/k remote", api+"rm -r /app")
		clitest.Says(t, 0, clitest.At(local.Endpoint, api+"get /app/k"), "local")

		mirror := api + "mirror --once " + local.Endpoint + "/app "
		clitest.Says(t, 0, clitest.At(local.Endpoint, mirror+remote.Endpoint+"/app"), "1 created")
		clitest.Says(t, 0, clitest.At(local.Endpoint, mirror+remote.Endpoint+"/app"), "0 created")
		alias := strings.Replace(local.Endpoint, "127.0.0.1", "localhost", 1)
		clitest.Says(t, 1, clitest.At(local.Endpoint, mirror+alias+"/app/copy"), "the same cluster")
	}
	clitest.Says(t, 5, clitest.At(remote.Endpoint, "cluster-health"), "another server answers there")
	clitest.Run(t, remote, "set /only-remote/k 1")
	clitest.Says(t, 0, clitest.At(remote.Endpoint, "share"), "/only-remote")
	startProxy(t, peer).AwaitLog(t, "advertises only loopback URLs")

	c := clitest.ClientOf(t, remote)
	if aside, err := c.Sync(t.Context()); err != nil || len(aside) != 1 {
		t.Fatal(aside, err)
	}
	remote.Kill()
	if keys, err := clitest.Below(t, c, "/app"); err == nil {
		t.Errorf("the client has gone on with the local server: %v", keys)
	}
}

// Where the servers do not say when they were started, the keys tell the clusters apart.
func TestMirrorThroughReverseProxies(t *testing.T) {
	t.Parallel()
	front := func(s *server.Server, password string) string {
		to, _ := url.Parse(s.Endpoint)
		p := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, given, sent := r.BasicAuth()
			if sent && given != password {
				t.Errorf("the server with the password %s was sent %s", password, given)
			}
			if !sent || strings.Contains(r.URL.Path, "stats") {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			httputil.NewSingleHostReverseProxy(to).ServeHTTP(w, r)
		}))
		t.Cleanup(p.Close)
		return p.Listener.Addr().String()
	}
	a, b, _ := twins(t)
	clitest.Run(t, a, "set /app/k 1")
	mirror := "-u root:A mirror --once http://" + front(a, "A") + "/app http://root:B@"
	clitest.Says(t, 0, clitest.At(a.Endpoint, mirror+front(b, "B")+"/app"), "1 created")
	clitest.Says(t, 1, clitest.At(a.Endpoint, mirror+front(a, "B")+"/app"), "the same cluster")
}

func TestAnotherClusterAtAMembersAddress(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	named := c.AwaitLeader()
	gone, left := c.Without(named)[0], c.Without(named)[1]
	for _, api := range []string{"", "--v3 "} {
		clitest.Says(t, 0, clitest.At(named.Endpoint, api+"set /app/k ours"), "ours")
		clitest.Says(t, 1, clitest.At(named.Endpoint, api+"mirror --once "+named.Endpoint+"/app "+left.Endpoint+"/app"), "the same cluster")
	}
	c.SameTree(c.Members()...)
	gone.Kill()
	stranger := server.Start(t, server.Options{Client: strings.TrimPrefix(gone.Endpoint, "http://")})
	clitest.Run(t, stranger, "set /app/k theirs", "--v3 set /app/k theirs")
	clitest.Says(t, 5, clitest.At(named.Endpoint, "cluster-health"), "it belongs to cluster", "cluster is degraded")

	v2 := &keyspace.V2{Client: clitest.ClientOf(t, named.Process())}
	v3, err := keyspace.NewV3(v2.Config(), func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	defer v3.Close()
	if _, err = v2.Sync(t.Context()); err != nil || v3.Sync(t.Context()) != nil {
		t.Fatal("cannot list the members:", err)
	}
	named.Kill()
	if r, err := v2.Get(t.Context(), "/app/k", client.GetOptions{}); err != nil || r.Node.Value != "ours" {
		t.Errorf("with one member left: %+v, %v", r, err)
	}
	ours, _ := v2.ClusterID(t.Context())
	if id, err := v3.ClusterID(t.Context()); err != nil || id != ours {
		t.Errorf("v3 has gone on with cluster %s, not %s: %v", id, ours, err)
	}
	left.Kill()
	for _, space := range []keyspace.Space{v2, v3} {
		if r, err := space.Get(t.Context(), "/app/k", client.GetOptions{}); !errors.Is(err, identity.ErrOther) {
			t.Errorf("%T with no member left: %+v, %v", space, r, err)
		}
	}
}

func TestAnotherMemberAtAMembersAddress(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	leader := c.AwaitLeader()
	m := c.Without(leader)[0]
	m.Kill()
	m.Launch("--advertise-client-urls", leader.Endpoint)
	server.Until(t, "the new URL", func() bool {
		list, _, _ := clitest.Try(t, leader.Endpoint, "member list")
		return strings.Count(list, "="+leader.Endpoint+" ") == 2
	})
	m.Kill()
	clitest.Says(t, 5, clitest.At(leader.Endpoint, "cluster-health"), "another server answers there: member "+leader.ID(leader))

	third := c.Without(leader, m)[0]
	clitest.Says(t, 0, clitest.At(leader.Endpoint, "member update "+m.ID(leader)+" http://"+third.PeerAddress()), "Updated")
	r, err := leader.Request(server.Patience, "GET", "/ui/cluster.json", "")
	if err != nil || !strings.Contains(string(r.Body), `"status":null`) {
		t.Errorf("the page shows a status of the stopped member: %v, %v", r, err)
	}
}

func TestAProxySendsNothingToAnotherCluster(t *testing.T) {
	t.Parallel()
	stranger, peer := server.Start(t, server.Options{}), server.FreeAddr(t)
	server.Start(t, server.Options{
		Client: server.FreeAddr(t), Peer: peer, Args: []string{"--advertise-client-urls", stranger.Endpoint},
	})
	p := startProxy(t, "http://"+peer)
	for _, api := range []string{"", "--v3 "} {
		if _, _, err := clitest.Try(t, p.Endpoint, api+"--no-sync set /k 1"); err == nil {
			t.Errorf("%sset was passed on", api)
		}
	}
	p.AwaitLog(t, "another server answers there")
}
