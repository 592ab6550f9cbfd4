package enroll

import (
	"net/http"
	"strings"
	"testing"

	"pando/internal/member"
	"pando/internal/member/membership"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/ca"
	"pando/test/harness/inprocess"
)

// founder returns the Service of a new cluster, and a token of it.
func founder(t *testing.T) (*inprocess.Member, *Service, *Token) {
	m, s, token := unsecured(t)
	inprocess.Must(t, s.write(t.Context(), m.View(), clusterTable, securedKey, m.ClusterID()))
	return m, s, token
}

// unsecured is founder before Secure has run. A restored cluster starts in that state.
func unsecured(t *testing.T) (*inprocess.Member, *Service, *Token) {
	m := inprocess.Serving(t, "--init", "--election-timeout", "50")
	identity, err := Open(Setup{Config: m.Config, Hosts: func() []string { return nil }, Logger: m.Log})
	inprocess.Must(t, err)
	inprocess.Must(t, identity.Found())
	inprocess.Must(t, identity.Certify())
	core := struct {
		*member.Member
		*membership.Changes
	}{m.Member, membership.NewChanges(m.Member, m.Peers, nil)}
	s := NewService(Options{Member: core, Identity: identity, Guard: access.New(access.Options{Member: m}), Logger: m.Log})
	made, err := s.newToken(t.Context(), caller{auth.RootName, ca.OwnGeneration}, TokenRequest{TTL: 3600})
	inprocess.Must(t, err)
	token, err := ReadToken(made.Token)
	inprocess.Must(t, err)
	return m, s, token
}

// apply asks for a place, as a machine without a certificate.
func apply(t *testing.T, s *Service, token *Token, name string) (w welcome, err error) {
	client := inprocess.Hosts{"m1.invalid:2380": s.GuardPeerPort(nil)}.Client().HTTP
	asks := application{Secret: token.Secret[:], Name: name, PeerURLs: inprocess.URLs(2)}
	err = call(t.Context(), client, http.MethodPost, token.URLs()[0]+access.JoinPath, asks, &w)
	return w, err
}

func TestJoinerReplacesOnlyASilentMember(t *testing.T) {
	m, s, token := founder(t)
	if _, err := apply(t, s, token, "m1"); peer.StatusOf(err) != http.StatusConflict {
		t.Errorf("with the name of the leader: %v", err)
	}
	first, err := apply(t, s, token, "m2")
	if err != nil || first.ClusterID != m.ClusterID() || !m.IsLearner(first.MemberID) || len(first.Key) == 0 {
		t.Fatalf("the first application: %+v, %v", first.wirePlace, err)
	}
	second, err := apply(t, s, token, "m2")
	if err != nil || !m.View().Removed(first.MemberID) || !m.IsLearner(second.MemberID) {
		t.Errorf("after the second: %+v, %v", m.View().Members(), err)
	}
}

func TestRefusedTokenChangesNothing(t *testing.T) {
	m, s, token := founder(t)
	_, err := s.revokeToken(t.Context(), token.ID())
	inprocess.Must(t, err)
	before := m.View().Index
	for why, token := range map[string]*Token{"revoked": token, "unknown": {Addresses: token.Addresses}} {
		_, err := apply(t, s, token, "m2")
		if !refusesToken(err) || !strings.Contains(err.Error(), why) || m.View().Index != before {
			t.Errorf("%s: %v; the index went from %d to %d", why, err, before, m.View().Index)
		}
	}
}

func TestNoTokenCountsUntilTheClusterIsSecured(t *testing.T) {
	m, s, token := unsecured(t)
	inprocess.Must(t, s.write(t.Context(), m.View(), clusterTable, securedKey, m.ClusterID()+1))
	before := m.View().Index
	if _, err := apply(t, s, token, "m2"); peer.StatusOf(err) != http.StatusServiceUnavailable {
		t.Errorf("a joiner is not told to retry: %v", err)
	}
	if m.View().Index != before {
		t.Errorf("the index went from %d to %d", before, m.View().Index)
	}
	if _, err := s.CheckDestination("m2", inprocess.URLs(2), token.Secret[:], "127.0.0.1"); err == nil {
		t.Error("the token lets a damaged member move")
	}
}
