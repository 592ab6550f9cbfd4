//go:build long

package consistency

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// guarded is three members that demand certificates on both ports.
type guarded struct {
	t       *testing.T
	tls     *tls.Config
	options []server.Options
	members []*server.Server
}

func startGuarded(t *testing.T) *guarded {
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "nobody"})
	g := &guarded{t: t, tls: &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{pair.TLS}}}
	args := []string{often, "--enable-v3", "--bcrypt-cost=4"}
	for _, port := range []string{"--", "--peer-"} {
		args = append(args, port+"cert-file", pair.Cert, port+"key-file", pair.Key, port+"trusted-ca-file", ca.File)
	}
	var initial []string
	for i := range 3 {
		o := server.Options{
			Name: fmt.Sprint("m", i), Dir: t.TempDir() + "/data", Client: server.FreeAddr(t), Peer: server.FreeAddr(t),
			TLS: g.tls, PeerTLS: true, Args: append(args, "--peer-client-cert-auth"),
		}
		g.options, initial = append(g.options, o), append(initial, o.Name+"=https://"+o.Peer)
	}
	for i := range g.options {
		g.options[i].Bootstrap = []string{"--initial-cluster", strings.Join(initial, ",")}
		g.members = append(g.members, server.Launch(t, g.options[i]))
	}
	server.AwaitReady(t, g.members...)
	return g
}

// do sends a request as v2's root, and returns the status and the body as one text.
func (g *guarded) do(member int, method, target, body string) string {
	c := &http.Client{Transport: &http.Transport{TLSClientConfig: g.tls.Clone(), DisableKeepAlives: true}}
	status, text, err := server.Fetch(c, method, g.members[member].Endpoint+target, body,
		"Authorization", server.BasicAuth("root:secret"), "Content-Type", "application/json")
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", status, text)
}

// awaits repeats a request until its answer contains a text.
func (g *guarded) awaits(member int, method, target, body, want string) {
	g.t.Helper()
	server.Eventually(g.t, method+" "+target+" to answer "+want, func() error {
		if got := g.do(member, method, target, body); !strings.Contains(got, want) {
			return fmt.Errorf("%.300s", got)
		}
		return nil
	})
}

// root is a client of v3's root.
func (g *guarded) root(member int) *clientv3.Client {
	return content.ConnectWith(g.t, clientv3.Config{
		Endpoints: []string{g.members[member].Endpoint}, TLS: g.tls.Clone(),
		Username: "root", Password: "secret",
	})
}

// TestQuarantineWithTLSPasswordsAndAShare: only the v3 copy of a shared key is damaged. Neither API
// serves it, root can still see why, and the share goes on at the others.
func TestQuarantineWithTLSPasswordsAndAShare(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	ctx, sound := server.Context(t), g.root(0)
	must.Return(t)(sound.Put(ctx, "/s/k", good+padding))
	must.Return(t)(sound.UserAdd(ctx, "root", "secret"))
	must.Return(t)(sound.UserGrantRole(ctx, "root", "root"))
	g.awaits(0, "PUT", "/v2/auth/users/root", `{"user":"root","password":"secret"}`, "201 ")
	must.Return(t)(sound.AuthEnable(ctx))
	g.awaits(0, "PUT", "/v2/auth/enable", "", "200 ")
	g.awaits(0, "PUT", "/v2/shares/s", "", `"/s"`)
	// A clean stop puts the v2 copy into a snapshot. Otherwise a restart would take it from the
	// damaged database, and a repair of that file alone could not help.
	g.awaits(2, "GET", "/v2/keys/s/k", "", good)
	must.Succeed(t, g.members[2].Stop())
	g.members[2] = server.Launch(t, g.options[2])
	g.awaits(2, "GET", "/v2/keys/s/k", "", good)

	damaged := &cluster.Member{Dir: g.options[2].Dir}
	alter(t, damaged, good, bad)
	for range 2 { // while it runs, and after a restart
		g.awaits(2, "GET", "/health", "", "ALARM CORRUPT")
		g.awaits(2, "GET", "/v2/keys/s/k", "", "differs from the majority")
		g.awaits(2, "POST", "/v3/kv/range", `{"key":"L3Mvaw=="}`, "differs from the majority")
		if r, err := g.root(2).AlarmList(ctx); err != nil || len(r.Alarms) != 1 {
			t.Fatalf("root lists the alarms %v, %v", r, err)
		}
		g.members[2].Kill()
		g.members[2] = server.Launch(t, g.options[2])
	}
	g.awaits(1, "PUT", "/v2/keys/s/later?value=meanwhile", "", "meanwhile")
	g.awaits(0, "GET", "/v2/keys/s/k", "", good)

	g.members[2].Kill()
	alter(t, damaged, bad, good)
	g.members[2] = server.Launch(t, g.options[2])
	g.awaits(2, "GET", "/v2/keys/s/later", "", "meanwhile")
	if r, err := g.root(2).Get(ctx, "/s/", clientv3.WithPrefix()); err != nil || r.Count != 2 {
		t.Errorf("the repaired member serves %v, %v", r, err)
	}
}

// TestHealthNeedsReads: a follower hears its leader, but its questions do not arrive there.
func TestHealthNeedsReads(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	leader := c.AwaitLeader()
	m := c.Without(leader)[0]
	c.Delay(m, leader, time.Hour)
	if r, err := m.Request(cluster.Patience, "GET", "/health", ""); err != nil || r.Status != 503 {
		t.Errorf("%v, %v", r, err)
	}
	c.Heal()
	server.AwaitAnswer(t, m.Endpoint+"/health", 200, "true")
}
