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

	"pando/internal/cluster/compat/etcd3"
	"pando/test/harness/certs"
)

// addRoot makes the user without whom authentication cannot be turned on.
func (s *site) addRoot(through *node) {
	s.t.Helper()
	c := s.stranger(through)
	if _, err := c.UserAdd(s.ctx, "root", "secret"); err != nil {
		s.t.Fatal(err)
	}
	if _, err := c.UserGrantRole(s.ctx, "root", "root"); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) enableAuth(through *node) {
	s.t.Helper()
	if _, err := s.stranger(through).AuthEnable(s.ctx); err != nil {
		s.t.Fatal(err)
	}
	s.root = "secret"
}

// keepsStrangersOut requires that a node serves no key without a password, in either API.
func (s *site) keepsStrangersOut(n *node) {
	s.t.Helper()
	if got, err := s.stranger(n).Get(s.ctx, "k", clientv3.WithSerializable()); !errors.Is(err, rpctypes.ErrUserEmpty) {
		s.t.Errorf("a stranger at %s: %v, %v", n.options.Name, got, err)
	}
	s.awaitPage(n, "/v2/keys/", http.StatusNotFound, "")
}

// honoursTokens requires that a token of one node is good at another.
func (s *site) honoursTokens(from, at *node) {
	s.t.Helper()
	login, err := s.stranger(from).Authenticate(s.ctx, "root", s.root)
	if err != nil {
		s.t.Fatal(err)
	}
	ctx := metadata.AppendToOutgoingContext(s.ctx, rpctypes.TokenFieldNameGRPC, login.Token)
	if _, err := s.stranger(at).Get(ctx, "k", clientv3.WithSerializable()); err != nil {
		s.t.Errorf("a token of %s at %s: %v", from.options.Name, at.options.Name, err)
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
			s := newSite(t, "--auth-token", tokens, "--bcrypt-cost", "4")
			etcds := s.begin(2)
			a, b := etcds[0], etcds[1]
			strict := etcd3.ChecksRights(s.status(a).Version)
			s.put(a, "k", "1")
			s.addRoot(a)
			s.enableAuth(a)
			learner := s.add(a, true)
			s.start(learner, runsPando)
			s.keepsStrangersOut(learner)
			s.honoursTokens(a, learner)
			all := " --endpoints " + a.Endpoint + "," + learner.Endpoint
			run(t, 0, "migrate check -u root:secret"+all, learner.options.Name+": Pando")
			run(t, 0, "migrate status -u root:secret"+all, "learner", "last agreed")
			run(t, 4, "migrate status"+all, "credentials")
			if strict {
				s.votesWithPasswords(a, b, learner)
			} else if name == "simple" {
				s.refusesVoters(a, b, learner)
			}
		})
	}
}

// votesWithPasswords promotes through a follower of either kind, and exchanges a member.
func (s *site) votesWithPasswords(a, b, learner *node) {
	s.t.Helper()
	s.lead(a)
	s.promote(learner, b)
	s.honoursTokens(learner, a)
	s.stop(b)
	s.start(b, runsPando)
	s.keepsStrangersOut(b)
	for _, pair := range [][2]*node{{a, b}, {b, a}} {
		leader, follower := pair[0], pair[1]
		s.lead(leader)
		n := s.add(follower, true)
		s.start(n, s.etcd)
		if _, err := s.stranger(follower).MemberPromote(s.ctx, n.id); !errors.Is(err, rpctypes.ErrUserEmpty) {
			s.t.Errorf("a stranger's promotion at %s: %v", follower.options.Name, err)
		}
		s.promote(n, follower)
		s.honoursTokens(b, n)
		s.agree()
		s.remove(n, leader)
	}
	s.ask(b, "a new password", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.UserChangePassword(ctx, "root", "other")
		return err
	})
	s.root = "other"
	s.exchange(b, s.etcd)
	s.agree()
}

// refusesVoters: neither a takeover nor a join makes a voter, also not at the second attempt.
func (s *site) refusesVoters(a, b, learner *node) {
	s.t.Helper()
	const reason = "carries out requests that Pando refuses"
	learner.AwaitLog(s.t, "the members may come to differ", reason)
	s.remove(learner, a)
	s.stop(b)
	s.refusedStart(b, reason)
	s.start(b, s.etcd)
	voter := s.add(a, false)
	for range 2 {
		s.launch(voter, runsPando)
		voter.Exits(s.t, 1, reason, "Remove this member")
	}
	s.put(a, "k", "2")
}

// TestEnablingPasswords: Pando turns them on only if every etcd checks rights as it does.
func TestEnablingPasswords(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--bcrypt-cost", "4")
	etcds := s.begin(2)
	a, b := etcds[0], etcds[1]
	strict := etcd3.ChecksRights(s.status(a).Version)
	s.exchange(b, runsPando)
	s.addRoot(b)
	if strict {
		s.enableAuth(b)
	} else {
		if _, err := s.stranger(b).AuthEnable(s.ctx); err == nil || !strings.Contains(err.Error(), "upgrade etcd") {
			t.Errorf("auth enable: %v", err)
		}
		s.enableAuth(a)
		b.AwaitLog(t, "the members may come to differ")
	}
	s.agree()
	s.keepsStrangersOut(b)
	s.honoursTokens(b, a)
}
