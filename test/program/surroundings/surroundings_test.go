//go:build long

package surroundings

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// feature is something that a command may need, and that a surrounding may lack.
type feature int

const (
	v2API        feature = 1 << iota // /v2/keys and /v2/members
	v3API                            // gRPC
	etcdRoutes                       // etcd's other routes, such as /v2/auth and /health
	pandoRoutes                      // the routes that etcd does not have
	memberAccess                     // the URLs that the members advertise
	writeAccess                      // any change
)

// surrounding is a row of the table.
type surrounding struct {
	name  string
	build func(*place) // starts the servers
	lacks feature
	warns *regexp.Regexp // matches each warning that a command may add there
}

// direct is the surrounding with which the others are compared.
var direct = surrounding{name: "direct", build: (*place).startPando}

var surroundings = []surrounding{
	{name: "balancer", build: balancer, warns: unknownSharing},
	{name: "gateway with a page", build: narrowGateway(loginPage), lacks: beyondKeys, warns: unknownSharing},
	{name: "gateway with 302", build: narrowGateway("return 302 /login;"), lacks: beyondKeys, warns: unknownSharing},
	{name: "gateway with 503", build: narrowGateway("return 503;"), lacks: beyondKeys, warns: unknownSharing},
	{name: "Compose", build: compose, lacks: memberAccess},
	{name: "Pando's proxy", build: v2Proxy("", "on")},
	{name: "Pando's read-only proxy", build: v2Proxy("", "readonly"), lacks: writeAccess},
	{name: "etcd's proxy", build: v2Proxy("etcd", "on"), lacks: v3API},
	{name: "etcd's gRPC proxy", build: etcdProxy("grpc-proxy"), lacks: allHTTP, warns: unknownSharing},
	{name: "etcd's gateway", build: etcdProxy("gateway")},
	{name: "etcd", build: etcd, lacks: pandoRoutes, warns: aboutEtcd},
	{name: "failing search domain", build: failingSearchDomain},
}

const (
	beyondKeys = v3API | etcdRoutes | pandoRoutes
	allHTTP    = v2API | etcdRoutes | pandoRoutes

	loginPage = `default_type text/html; return 200 "<html>Please sign in</html>";`

	// The balancer's last member is behind by usualLag. While a command follows changes, it is behind
	// by longLag, so that a busy machine does not hide the lag.
	usualLag = 10 * time.Millisecond
	longLag  = 300 * time.Millisecond
)

var (
	unknownSharing = regexp.MustCompile(`^warning: .*whether these keys are shared`)
	aboutEtcd      = regexp.MustCompile(`^warning: .*(the server is etcd|which etcd cannot list)`)
)

// balancer sends each request to the next of three members. gRPC has a port of its own.
func balancer(p *place) {
	c := cluster.Start(p, cluster.Options{Size: 3, Steady: true, Args: serverFlags})
	leader := c.AwaitLeader()
	p.setLag = func(lag time.Duration) { c.Delay(leader, c.Without(leader)[1], lag) }
	p.setLag(usualLag)
	p.members = append([]string{leader.Endpoint}, cluster.Endpoints(c.Without(leader))...)
	p.restore = func(file string) { c.Restore(file) }
	p.v2, p.v3 = server.FreeAddr(p), server.FreeAddr(p)
	p.startNginx(fmt.Sprintf(`
		server { listen %s; location / { proxy_pass http://members; proxy_buffering off; } }
		server { listen %s http2; location / { grpc_pass grpc://members; } }`, p.v2, p.v3))
}

// narrowGateway passes on only the keys and the members. It has nginx's defaults, so it speaks HTTP/1.0
// to the server, replaces Host, and holds back the header of a watch.
func narrowGateway(otherwise string) func(*place) {
	return func(p *place) {
		p.startPando()
		p.v2 = server.FreeAddr(p)
		p.startNginx(fmt.Sprintf(`server {
			listen %s;
			location ~ ^/v2/(keys|members) { proxy_pass http://members; }
			location /login { %s }
			location / { %s }
		}`, p.v2, loginPage, otherwise))
	}
}

// compose has a server that advertises a loopback URL, as the image does. Nothing listens there in the
// client's container, which reaches the server by the name of its service.
func compose(p *place) {
	p.startPandoWith(server.Options{Args: []string{"--advertise-client-urls", "http://" + server.FreeAddr(p)}})
	p.host = "etcd"
}

// v2Proxy is the mode --proxy, of Pando if binary is empty. The proxy is reached by a name, as a sidecar is.
func v2Proxy(binary, mode string) func(*place) {
	return func(p *place) {
		p.startPando()
		o := server.Proxy("default="+p.peer, "--proxy", mode)
		o.Binary, o.Client = binary, server.FreeAddr(p)
		server.Launch(p, o)
		p.host, p.v2, p.v3 = "etcd", o.Client, o.Client
		server.AwaitAnswer(p, "http://"+o.Client+"/v2/keys", 200, "")
	}
}

// etcdProxy runs one of the proxies that are commands of etcd.
func etcdProxy(command string) func(*place) {
	return func(p *place) {
		p.startPando()
		address := server.FreeAddr(p)
		cmd := exec.Command("etcd", command, "start", "--listen-addr", address, "--endpoints", p.v3)
		if command == "gateway" {
			cmd.Args = append(cmd.Args, "--retry-delay", "100ms") // by default, it skips a restarted member for a minute
		}
		cmd.Dir = p.TempDir()
		server.LaunchCommand(p, command, cmd)
		p.v2, p.v3 = address, address
		p.awaitListener(address)
	}
}

func etcd(p *place) {
	flags := []string{"--enable-v2", "--bcrypt-cost=4"}
	p.useServer(server.Start(p, server.Options{Binary: "etcd", Args: flags}))
}

// failingSearchDomain has a founder and clients that use SRV records. The names of the records with TLS
// do not exist, so the resolver also tries its search domain.
func failingSearchDomain(p *place) {
	peer := server.FreeAddr(p)
	domain := publishSRV("etcd-server", peer)
	p.startPandoWith(server.Options{Peer: peer, Bootstrap: []string{"--discovery-srv", domain},
		Args: []string{"--initial-advertise-peer-urls", "http://" + renamed(peer, hostInDomain)}})
	p.host, p.usesSRV = hostInDomain, true
}

var serverFlags = []string{"--bcrypt-cost=4", "--enable-v3", "--remote-backups"}

// place is a surrounding that runs.
type place struct {
	*testing.T
	surrounding
	members []string // the client URLs, which only the test itself uses; the leader is first
	peer    string   // the peer URL of a single server
	v2, v3  string   // the addresses that lead into the surrounding
	host    string   // the clients' name for those addresses
	usesSRV bool
	setLag  func(time.Duration)
	restore func(file string) // replaces the cluster's data; nil at etcd
}

func (s surrounding) start(t *testing.T) *place {
	p := &place{T: t, surrounding: s, host: "127.0.0.1", setLag: func(time.Duration) {}}
	s.build(p)
	return p
}

// inEach runs a test in all surroundings, side by side. CI has time only for those that are named.
func inEach(t *testing.T, inCI []string, test func(*place)) {
	need.Test(t, need.Program("etcd", "nginx"))
	for _, name := range inCI {
		if !slices.ContainsFunc(surroundings, func(s surrounding) bool { return s.name == name }) {
			t.Fatalf("no surrounding has the name %q", name)
		}
	}
	for _, s := range surroundings {
		if !need.IsFull() && !slices.Contains(inCI, s.name) {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			test(s.start(t))
		})
	}
}

// apis returns the APIs that the surrounding serves, as values of --v3.
func (p *place) apis() (all []bool) {
	if p.lacks&v2API == 0 {
		all = append(all, false)
	}
	if p.lacks&v3API == 0 {
		all = append(all, true)
	}
	return all
}

// lacksAt returns what is lacking at the address of one API.
func (p *place) lacksAt(v3 bool) feature {
	switch {
	case p.v2 == p.v3:
		return p.lacks
	case v3:
		return p.lacks | allHTTP
	}
	return p.lacks | v3API
}

func (p *place) address(v3 bool) string {
	if v3 {
		return p.v3
	}
	return p.v2
}

// leader is the server that the test reaches past the surrounding.
func (p *place) leader() *server.Server { return &server.Server{Endpoint: p.members[0]} }

func (p *place) startPando() { p.startPandoWith(server.Options{}) }

func (p *place) startPandoWith(o server.Options) {
	o.Client, o.Args = server.FreeAddr(p), append(o.Args, serverFlags...)
	s := server.Start(p, o)
	p.useServer(s)
	p.restore = func(file string) {
		s.Kill()
		o.Dir, o.Peer = filepath.Join(p.TempDir(), "data"), addressOf(s.Peer)
		server.Pando(p, "restore", file, "--data-dir", o.Dir, "--initial-cluster", "default="+s.Peer)
		s = server.Start(p, o)
	}
}

func (p *place) useServer(s *server.Server) {
	p.members, p.peer, p.v2, p.v3 = []string{s.Endpoint}, s.Peer, addressOf(s.Endpoint), addressOf(s.Endpoint)
}

// startNginx runs server blocks that may use the upstream "members".
func (p *place) startNginx(servers string) {
	var upstream, folders string
	for _, url := range p.members {
		upstream += "server " + addressOf(url) + " max_fails=0;"
	}
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		folders += kind + "_temp_path " + kind + ";"
	}
	dir := p.TempDir()
	text := fmt.Sprintf(`daemon off; master_process off; user root; pid pid; events {}
		http { access_log off; %s upstream members { %s } %s }`, folders, upstream, servers)
	must.Succeed(p, os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(text), 0o600))
	server.LaunchCommand(p, "nginx", exec.Command("nginx", "-p", dir, "-e", "stderr", "-c", "nginx.conf"))
	p.awaitListener(p.v2)
}

func (p *place) awaitListener(address string) {
	server.Eventually(p, "a listener at "+address, func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func addressOf(url string) string { return strings.TrimPrefix(url, "http://") }

// renamed gives an address another host.
func renamed(address, host string) string {
	_, port, _ := net.SplitHostPort(address)
	return net.JoinHostPort(host, port)
}
