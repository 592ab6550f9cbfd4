package enroll

import (
	"pando/internal/cluster/start/address"
	"pando/internal/cluster/start/ca"
	"pando/internal/host/netaddr"
)

// A damaged member is repaired at its listed peer URLs without a token. At other ones it could be a
// copy, so it needs a valid token there, as an empty directory does.

// Destination returns the peer URLs with which this machine would join, and the secret of its token.
// Both are nil without a token for the member's own cluster.
func (id *Identity) Destination() (peerURLs []string, secret []byte) {
	cfg := id.start.Config
	t, err := ReadToken(cfg.Enrollment.Join)
	if _, foreign := id.TokenURLs(); err != nil || foreign {
		return nil, nil
	}
	machine, _ := netaddr.Read() // the flags may say enough
	return address.Choose(cfg, machine, address.URLs{}, t.urls()).Peer, t.Secret[:]
}

// CheckDestination returns the peer URLs in their usual form, if a joiner would be admitted with them.
// The caller has seen a member's certificate, so guesses are not counted.
func (s *Service) CheckDestination(name string, peerURLs []string, secret []byte, from string) ([]string, error) {
	issuer, err := s.o.Identity.Dir.Certificate(ca.CAPair)
	if err != nil {
		return nil, err
	}
	token := &Token{CA: ca.FingerprintOf(issuer)}
	copy(token.Secret[:], secret)
	if err := checkToken(s.o.Member.View(), token); err != nil {
		return nil, err
	}
	a := application{Name: name, PeerURLs: peerURLs}
	if err := a.check(from); err != nil {
		return nil, err
	}
	return a.PeerURLs, nil
}
