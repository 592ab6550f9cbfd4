package access

import (
	"crypto/tls"
	"io"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/server"
)

func TestAPIsThatAreOff(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{Env: []string{"ETCD_ENABLE_V2=false"}}, "--enable-grpc-gateway=false", "--self")
	for _, request := range []string{
		"PUT /v2/keys/a value=1", "GET /v2/keys/?wait=true", "POST /v2/keys/", "GET /v2/self", "GET /v2/machines",
		"GET /v2/stats/store", "PUT /v2/auth/enable", `POST /v3/kv/put {"key":"YQ=="}`, "POST /v3beta/kv/range {}",
		"POST /v3alpha/kv/range {}",
	} {
		g.want(404, stranger, request)
	}
	g.want(200, stranger, "GET /health")
	g.ok(g.v3(stranger).Put(g.ctx, "a", ""))
}

// While v2 is off, its root guards the server until v3 has one.
func TestUsersOfV2WhileItIsOff(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v2")
	g.ok(nil, g.Stop())
	g = start(t, server.Options{Dir: g.Dir}, "--enable-v2=false", "--enable-v3")
	g.want(401, stranger, "GET /v2/snapshot")
	g.want(200, root2, "GET /v2/auth/users")
	g.protectV3(root2)
	g.want(404, root2, "GET /v2/auth/users")
	g.want(401, root2, "GET /v2/snapshot")
}

func portFlags(t *testing.T, ca *certs.Authority, prefix string) []string {
	own, flag := ca.Sign(t, certs.Leaf{Name: "server"}), "--"+prefix
	return []string{flag + "cert-file", own.Cert, flag + "key-file", own.Key, flag + "trusted-ca-file", ca.File}
}

func (g *rig) with(c *tls.Config) *rig { return &rig{g.Server, g.t, g.ctx, c} }

func TestCertificatesAsLogins(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	hers, list := ca.Sign(t, certs.Leaf{Name: "ann"}), t.TempDir()+"/crl"
	certs.Copy(t, list, ca.Revoke(t))
	root := start(t, server.Options{TLS: ca.Client(ca.Sign(t, certs.Leaf{Name: "root"}))},
		append(portFlags(t, ca, ""), "--client-cert-auth", "--client-crl-file", list)...)
	ann := root.with(ca.Client(hers))
	root.protectV3(stranger)
	ann.want(401, stranger, "GET /v2/snapshot")
	root.protectV2(stranger) // as v3's root
	ann.isTakenFor(stranger, "ann", roleApp+","+roleGuest)
	root.want(200, stranger, "DELETE /v2/auth/roles/guest")
	ann.want(201, stranger, "PUT /v2/keys/a value=1")
	ann.want(401, stranger, "GET /v2/auth/users")
	ann.isTakenFor(stranger, "ann", roleApp)
	ann.isTakenFor(root2, "root", roleRoot)
	ann.isTakenFor(stranger, "", "", "X-Forwarded-For", "192.0.2.1")
	ann.isTakenFor(stranger, "", "", "Forwarded", "for=192.0.2.1")
	root.with(ca.Client(ca.Sign(t, certs.Leaf{Name: "nobody"}))).isTakenFor(stranger, "", "")
	ann.want(401, "ann:wrong", getSelf)
	ann.want(401, "ann:wrong", "GET /v2/keys/a")
	ann.want(401, stranger, "GET /v2/keys/a", "X-Forwarded-For", "192.0.2.1")
	ann.want(201, stranger, "POST /v2/keys/d value=1", "Origin", ann.Endpoint)
	ann.want(401, stranger, "POST /v2/keys/d value=1", "Origin", "https://other.example", "X-Pando-Site", "other.example")
	ann.want(403, stranger, "POST /v2/keys/d value=1", "Origin", "https://other.example")

	revoked, err := ann.open(stranger, "GET /v2/keys/a?wait=true")
	root.ok(nil, err)
	defer revoked.Body.Close()
	kept, err := root.open(stranger, "GET /v2/keys/a?wait=true")
	root.ok(nil, err)
	defer kept.Body.Close()
	certs.Copy(t, list, ca.Revoke(t, hers))
	if _, err := io.ReadAll(revoked.Body); err == nil || root.ctx.Err() != nil {
		t.Fatalf("the connection of a revoked certificate was not cut: %v", err)
	}
	if answer, err := ann.open(stranger, getSelf); err == nil {
		answer.Body.Close()
		t.Errorf("a revoked certificate gets %s", answer.Status)
	}
	root.want(200, stranger, "PUT /v2/keys/a value=2")
	root.ok(io.ReadAll(kept.Body))
}
