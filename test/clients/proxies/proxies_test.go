//go:build long

package proxies

import (
	"bytes"
	"context"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/coder/websocket"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/managed"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestBalancers(t *testing.T) {
	for program, rpc := range map[string]string{"haproxy": balancer, "nginx": "10.0.0.100:2378", "caddy": balancer} {
		t.Run(program, func(t *testing.T) {
			network(t, program)
			members := startMembers(t)
			run(t, program, manual.Block(t, "balancer-"+program), balancer)
			s := site{t: t, url: "http://" + balancer}
			s.streams()
			s.page()
			s.duplex(rpc)
			poll := s.want(200, "GET /v2/keys/large?wait=true")
			s.want(201, "PUT /v2/keys/large value="+strings.Repeat("x", 2<<20))
			awaitLine(t, poll, "xxx")
			if program == "haproxy" {
				watchWithEtcd3gw(t, balancer)
			} else {
				s.want(403, "GET /v2/snapshot")
			}

			var self struct{ Name string }
			must.Succeed(t, json.NewDecoder(s.want(200, "GET /v2/stats/self")).Decode(&self))
			must.Succeed(t, members[self.Name[1]-'1'].Stop())
			s.streams()
			s.duplex(rpc)
		})
	}
}

// A wait that times out must not mark members as dead, and a 503 leads to the next member.
func TestNginxKeepsItsMembers(t *testing.T) {
	network(t, "nginx")
	var members []site
	for n := 1; n <= 3; n++ {
		o := member(n)
		o.Args = append(o.Args, "--max-watchers=1")
		members = append(members, site{t: t, url: server.Start(t, o).Endpoint})
	}
	hasty := "location /v2/raw/missing { proxy_pass http://pando; proxy_read_timeout 50ms; }\nlocation / {"
	run(t, "nginx", strings.Replace(manual.Block(t, "balancer-nginx"), "location / {", hasty, 1), balancer)
	s := site{t: t, url: "http://" + balancer}
	s.want(504, "GET /v2/raw/missing?wait=true")
	s.want(201, "PUT /v2/raw/k 1")

	for _, m := range members {
		server.AwaitAnswer(t, m.url+"/v2/stats/store", 200, `"watchers":0`)
	}
	for range 2 { // the client's own member refuses the second watch
		s.want(200, "GET /v2/keys/k?wait=true")
	}
}

// duplex checks that watches over gRPC and WebSocket see a put over gRPC.
func (s site) duplex(rpc string) {
	t, key := s.t, "/app/k"
	ctx, cancel := context.WithTimeout(t.Context(), server.Patience)
	defer cancel()
	c := content.ConnectWith(t, clientv3.Config{Endpoints: []string{rpc}, TLS: s.tls})
	defer c.Close()
	watch := c.Watch(ctx, key, clientv3.WithCreatedNotify())
	<-watch
	socket, _, err := websocket.Dial(ctx, s.url+"/v3/watch", &websocket.DialOptions{HTTPClient: managed.HTTP(t, s.tls)})
	must.Succeed(t, err)
	defer socket.CloseNow()
	must.Succeed(t, socket.Write(ctx, websocket.MessageText, []byte(createWatch)))
	_, _, err = socket.Read(ctx)
	must.Succeed(t, err)
	_, err = c.Put(ctx, key, "1")
	must.Succeed(t, err)
	if r := <-watch; len(r.Events) == 0 {
		t.Errorf("gRPC: %v", r.Err())
	}
	if _, text, err := socket.Read(ctx); !bytes.Contains(text, []byte("events")) {
		t.Errorf("WebSocket: %s, %v", text, err)
	}
}

// startProxy puts Pando's own proxy at 10.0.0.2, before a member.
func startProxy(t *testing.T) {
	server.Start(t, member(2, "--proxy", "on", "--initial-cluster", "m1="+server.Start(t, member(1)).Peer))
}

func TestBareNginx(t *testing.T) {
	network(t, "nginx")
	startProxy(t)
	for name, host := range map[string]string{"member": "10.0.0.1", "proxy": "10.0.0.2"} {
		t.Run(name, func(t *testing.T) {
			run(t, "nginx", "server { listen "+balancer+"; location / { proxy_pass http://"+host+":2379; } }", balancer)
			s := site{t: t, url: "http://" + balancer}
			s.streams()
			s.page()
		})
	}
}

func TestCertificates(t *testing.T) {
	network(t, "nginx", "haproxy")
	m, dir := managed.Launch(t, member(1, "--init", "--cert-hosts", "lb.example,10.0.0.100")), t.TempDir()
	m.Await(t)
	m.Pando(t, "cert", "app", "--out", dir, "--allow", "/app/")

	run(t, "nginx", strings.ReplaceAll(manual.Block(t, "certificate-proxy"), "/etc/pando/app", dir), "127.0.0.1:2379")
	s := site{t: t, url: "http://127.0.0.1:2379"}
	s.streams()
	s.want(401, "PUT /v2/keys/other value=1")
	s.want(421, "GET /v2/keys/app/q", "Host", "other.example")
	s.want(403, putV3, "Origin", "http://other.example")
	s.want(401, "GET /v2/keys/app/q", "X-Forwarded-For", "10.0.0.3")
	m.AwaitLog(t, "has the header X-Forwarded-For")
	s.want(400, putV3, "Forwarded", "for=10.0.0.3")
	m.AwaitLog(t, "has the header Forwarded")

	run(t, "haproxy", manual.Block(t, "balancer-haproxy"), balancer)
	s = site{t, "https://" + balancer, managed.TLS(t, dir, "app")}
	s.streams()
	s.duplex(balancer)
}

func TestBackupsGoToTheMachinesOwnAddresses(t *testing.T) {
	network(t)
	startProxy(t)
	site{t: t, url: "http://10.0.0.1:2379"}.want(200, "GET /v2/snapshot")
	site{t: t, url: "http://10.0.0.2:2379"}.want(403, "GET /v2/snapshot")
}

func TestEtcd3gw(t *testing.T) {
	network(t)
	startProxy(t)
	watchWithEtcd3gw(t, "10.0.0.1:2379")
	watchWithEtcd3gw(t, "10.0.0.2:2379")
}

func watchWithEtcd3gw(t *testing.T, address string) {
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import etcd3gw").Run() != nil {
		need.Test(t, "needs Debian's python3-etcd3gw")
	}
	cmd := exec.Command(python, "watch.py", address)
	cmd.Env = []string{} // no http_proxy
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("etcd3gw at %s: %v\n%s", address, err, out)
	}
}
