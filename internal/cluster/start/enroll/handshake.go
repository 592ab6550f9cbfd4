package enroll

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"pando/internal/security/ca"
	"pando/internal/wait"
)

// Revoked reports whether a client's certificate from the cluster's CA has been revoked.
func (s *Service) Revoked(c *x509.Certificate) bool {
	return !s.Vouches(s.o.Member.View(), c.Subject.CommonName, c.Subject.SerialNumber)
}

// AcceptClient says why a certificate of the cluster's CA is refused on the client port.
func (s *Service) AcceptClient(c *x509.Certificate) error {
	switch v, name := s.o.Member.View(), c.Subject.CommonName; {
	case !wait.Closed(s.o.Member.Guarded()):
		return errors.New("this member is still starting, or catching up with the leader")
	case !ca.Client.Marks(c):
		return errors.New("its certificate is not a client's: `pando cert` makes one")
	case time.Now().After(c.NotAfter): // the connection is older than that
		return fmt.Errorf("its certificate for %q has expired: `pando cert` makes a new one", name)
	case !s.Secured(v):
		return errors.New("this member does not know the cluster's users yet: it has to catch up first")
	case s.Revoked(c):
		return fmt.Errorf("its certificate for %q has been revoked: `pando cert` makes a new one", name)
	}
	return nil
}

// AwaitClient holds up a handshake while the member starts, and if another member may have signed
// the certificate a moment ago.
func (s *Service) AwaitClient(ctx context.Context, c *x509.Certificate) {
	const pause = 20 * time.Millisecond
	m := s.o.Member
	if !ca.Client.Marks(c) || s.knows(c) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.RequestTimeout())
	defer cancel()
	for !wait.Closed(m.Guarded()) || !s.Secured(m.View()) {
		if m.FarBehind() || !wait.Sleep(ctx, pause) {
			return
		}
	}
	if !s.knows(c) && m.Healthy() {
		_ = m.ReadBarrier(ctx) // without it the certificate is refused
	}
}

// knows reports whether the last write for a certificate has been applied.
func (s *Service) knows(c *x509.Certificate) bool {
	if s.AcceptClient(c) != nil {
		return false
	}
	_, missing := s.o.V2.User(s.o.Member.View(), c.Subject.CommonName)
	return missing == nil
}

// AcceptPeer says why a certificate of the cluster's CA is refused between members.
func AcceptPeer(c *x509.Certificate) error {
	if !ca.Member.Marks(c) {
		return errors.New("its certificate is not a member's: clients connect to the client port")
	}
	return nil
}
