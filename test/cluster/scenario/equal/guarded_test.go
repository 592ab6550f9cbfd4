//go:build long

package consistency

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"testing"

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
	members []*cluster.Member
}

func startGuarded(t *testing.T) *guarded {
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "nobody"})
	o := cluster.Options{Size: 3, TLS: ca.Client(pair), PeerTLS: true, Args: slices.Concat(
		[]string{often, "--enable-v3", "--bcrypt-cost=4"},
		pair.Flags("--trusted-ca-file", ca.File),
		pair.PeerFlags("--peer-trusted-ca-file", ca.File, "--peer-client-cert-auth"),
	)}
	return &guarded{t: t, tls: o.TLS, members: cluster.Start(t, o).Members()}
}

// do sends a request as v2's root, and returns the status and the body as one text.
func (g *guarded) do(member int, method, target, body string) string {
	status, text, err := server.Fetch(server.HTTPClient(g.tls), method, g.members[member].Endpoint+target, body,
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
	damaged := g.members[2]
	damaged.Stop()
	damaged.Launch()
	g.awaits(2, "GET", "/v2/keys/s/k", "", good)

	alter(t, damaged, good, bad)
	for range 2 { // while it runs, and after a restart
		g.awaits(2, "GET", "/health", "", "ALARM CORRUPT")
		g.awaits(2, "GET", "/v2/keys/s/k", "", "differs from the majority")
		g.awaits(2, "POST", "/v3/kv/range", `{"key":"L3Mvaw=="}`, "differs from the majority")
		if r, err := g.root(2).AlarmList(ctx); err != nil || len(r.Alarms) != 1 {
			t.Fatalf("root lists the alarms %v, %v", r, err)
		}
		damaged.Kill()
		damaged.Launch()
	}
	g.awaits(1, "PUT", "/v2/keys/s/later?value=meanwhile", "", "meanwhile")
	g.awaits(0, "GET", "/v2/keys/s/k", "", good)

	damaged.Kill()
	alter(t, damaged, bad, good)
	damaged.Launch()
	g.awaits(2, "GET", "/v2/keys/s/later", "", "meanwhile")
	if r, err := g.root(2).Get(ctx, "/s/", clientv3.WithPrefix()); err != nil || r.Count != 2 {
		t.Errorf("the repaired member serves %v, %v", r, err)
	}
}
