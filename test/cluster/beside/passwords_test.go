//go:build long

package etcd3

import (
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"pando/internal/cluster/etcd3"
	"pando/test/harness/certs"
	"pando/test/harness/cluster"
)

// addRoot makes the user without whom authentication cannot be turned on.
func (g *rig) addRoot(through *cluster.Member) {
	g.t.Helper()
	c := g.at(through)
	if _, err := c.UserAdd(g.ctx, "root", "secret"); err != nil {
		g.t.Fatal(err)
	}
	if _, err := c.UserGrantRole(g.ctx, "root", "root"); err != nil {
		g.t.Fatal(err)
	}
}

func (g *rig) enableAuth(through *cluster.Member) {
	g.t.Helper()
	if _, err := g.at(through).AuthEnable(g.ctx); err != nil {
		g.t.Fatal(err)
	}
	g.root = "secret"
}

// keepsStrangersOut requires that a member serves no key without a password, in either API.
func (g *rig) keepsStrangersOut(m *cluster.Member) {
	g.t.Helper()
	if got, err := g.at(m).Get(g.ctx, "k", clientv3.WithSerializable()); !errors.Is(err, rpctypes.ErrUserEmpty) {
		g.t.Errorf("a stranger at %s: %v, %v", m.Name, got, err)
	}
	g.awaitPage(m.Endpoint+"/v2/keys/", http.StatusNotFound, "")
}

// honoursTokens requires that a token of one member is good at another.
func (g *rig) honoursTokens(from, at *cluster.Member) {
	g.t.Helper()
	login, err := g.at(from).Authenticate(g.ctx, "root", g.root)
	if err != nil {
		g.t.Fatal(err)
	}
	ctx := metadata.AppendToOutgoingContext(g.ctx, rpctypes.TokenFieldNameGRPC, login.Token)
	if _, err := g.at(at).Get(ctx, "k", clientv3.WithSerializable()); err != nil {
		g.t.Errorf("a token of %s at %s: %v", from.Name, at.Name, err)
	}
}

// signedTokens is a value of --auth-token with a new key.
func signedTokens(t *testing.T) string {
	t.Helper()
	pair := certs.NewAuthority(t, "ca").Sign(t, certs.Leaf{})
	cert, err := x509.ParseCertificate(pair.TLS.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	public := filepath.Join(t.TempDir(), "public.pem")
	certs.Write(t, public, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: cert.RawSubjectPublicKeyInfo}))
	key, err := x509.MarshalECPrivateKey(pair.TLS.PrivateKey.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	certs.Write(t, pair.Key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key}))
	return "jwt,sign-method=ES256,pub-key=" + public + ",priv-key=" + pair.Key
}

// TestPasswords: beside any etcd a learner may join, honours etcd's tokens and keeps strangers out.
// Whether Pando may vote depends on how that etcd checks rights.
func TestPasswords(t *testing.T) {
	t.Parallel()
	for name, tokens := range map[string]string{"simple": "simple", "signed": signedTokens(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := startWithoutV2(t, 2, "--auth-token", tokens, "--bcrypt-cost", "4")
			a, b := g.Members()[0], g.Members()[1]
			strict := etcd3.ChecksRights(g.status(a).Version)
			g.put(a, "k", "1")
			g.addRoot(a)
			g.enableAuth(a)
			learner := g.add(a, true)
			start(learner, g.pando)
			g.keepsStrangersOut(learner)
			g.honoursTokens(a, learner)
			all := " --endpoints " + a.Endpoint + "," + learner.Endpoint
			run(t, 0, "migrate check -u root:secret"+all, learner.Name+": Pando")
			if strict {
				run(t, 0, "migrate status -u root:secret"+all, "learner", "last agreed")
			} else {
				run(t, 4, "migrate status -u root:secret"+all, "learner", "last agreed", "no voting Pando starts")
			}
			run(t, 4, "migrate status"+all, "credentials")
			if strict {
				g.votesWithPasswords(a, b, learner)
			} else if name == "simple" {
				g.refusesVoters(a, b, learner)
			}
		})
	}
}

// votesWithPasswords promotes through a follower of either kind, and exchanges a member.
func (g *rig) votesWithPasswords(a, b, learner *cluster.Member) {
	g.t.Helper()
	g.lead(a)
	g.promote(learner, b)
	g.honoursTokens(learner, a)
	b.Stop()
	start(b, g.pando)
	g.keepsStrangersOut(b)
	for _, pair := range [][2]*cluster.Member{{a, b}, {b, a}} {
		leader, follower := pair[0], pair[1]
		g.lead(leader)
		m := g.add(follower, true)
		start(m, g.etcd)
		if _, err := g.at(follower).MemberPromote(g.ctx, g.ids[m]); !errors.Is(err, rpctypes.ErrUserEmpty) {
			g.t.Errorf("a stranger's promotion at %s: %v", follower.Name, err)
		}
		g.promote(m, follower)
		g.honoursTokens(b, m)
		g.agree()
		g.remove(m, leader)
	}
	g.ask(b, "a new password", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.UserChangePassword(ctx, "root", "other")
		return err
	})
	g.root = "other"
	g.exchange(b, g.etcd)
	g.agree()
}

// refusesVoters: neither a takeover nor a join makes a voter, also not at the second attempt.
func (g *rig) refusesVoters(a, b, learner *cluster.Member) {
	g.t.Helper()
	const reason = "carries out requests that Pando refuses"
	learner.Process().AwaitLog(g.t, "the members may come to differ", reason)
	g.remove(learner, a)
	b.Stop()
	g.refusedStart(b, reason)
	start(b, g.etcd)
	voter := g.add(a, false)
	for range 2 {
		launch(voter, g.pando)
		voter.Process().Exits(g.t, 1, reason, "Remove this member")
	}
	g.put(a, "k", "2")
}

// TestEnablingPasswords: Pando turns them on only if every etcd checks rights as it does.
func TestEnablingPasswords(t *testing.T) {
	t.Parallel()
	g := startWithoutV2(t, 2, "--bcrypt-cost", "4")
	a, b := g.Members()[0], g.Members()[1]
	strict := etcd3.ChecksRights(g.status(a).Version)
	g.exchange(b, g.pando)
	g.addRoot(b)
	if strict {
		g.enableAuth(b)
	} else {
		if _, err := g.at(b).AuthEnable(g.ctx); err == nil || !strings.Contains(err.Error(), "upgrade etcd") {
			t.Errorf("auth enable: %v", err)
		}
		g.enableAuth(a)
		b.AwaitLog("the members may come to differ")
	}
	g.agree()
	g.keepsStrangersOut(b)
	g.honoursTokens(b, a)
}
