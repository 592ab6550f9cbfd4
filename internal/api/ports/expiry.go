package ports

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"time"

	"pando/internal/monitoring/certexpiry"
	"pando/internal/monitoring/metrics"
	"pando/internal/wait"
)

// ReviewCertificates lists what expires, and logs the overdue renewals. So the log has the details by
// the time that an alert or `pando status` points there.
func (p *Ports) ReviewCertificates() (all []metrics.Certificate) {
	_, trusted := p.clients.certs.InUse()
	inUse := p.presented.List(trusted)
	var issued []metrics.Certificate
	if p.cfg.SelfManaged() {
		issued = p.enrollment.CertificateEnds()
	} else {
		inUse = slices.Concat(inUse, p.clients.shown(certexpiry.Server), p.peers.shown(certexpiry.Member))
	}
	list := certexpiry.Earliest(inUse, issued)
	p.warnings.Log(p.log, list)
	for _, e := range list {
		all = append(all, e.Certificate)
	}
	return all
}

// revoked reports whether the client port would refuse a verified chain, whatever its dates are.
func (p *Ports) revoked(chain []*x509.Certificate) bool {
	if p.cfg.SelfManaged() {
		return p.enrollment.Revoked(chain[0])
	}
	check := p.clients.certs.Client().VerifyConnection // both directions have the same check
	return check != nil && check(tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{chain}}) != nil
}

// StaleCertificates reports whether the member could not start again with its certificate files. A
// self-managed member would write them anew.
func (p *Ports) StaleCertificates() bool {
	return !p.cfg.SelfManaged() && (p.clients.certs.Stale() || p.peers.certs.Stale())
}

func (p *Ports) keepReviewingCertificates() {
	for going := true; going; going = wait.Sleep(p.life, time.Hour) {
		p.ReviewCertificates()
	}
}

// shown lists the port's certificates and their CAs. A proxy has no peer listener, but shows the peer
// certificate to the members.
func (at *port) shown(kind string) (all []certexpiry.Entry) {
	if len(at.listeners) > 0 && !at.anySecure() {
		return nil
	}
	pairs, trusted := at.certs.InUse()
	for _, pair := range pairs {
		if chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...)); err == nil {
			all = append(all, certexpiry.Chain(kind, chain, trusted)...)
		}
	}
	return all
}

// noteCertificate records what a client has presented in a handshake that has ended with err.
func (p *Ports) noteCertificate(conn *limitedConn, verified [][]*x509.Certificate, err error) {
	var chain []*x509.Certificate
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		_, trusted := p.clients.certs.InUse()
		chain = certexpiry.Expired(refused.UnverifiedCertificates, trusted)
	} else if err == nil && len(verified) > 0 {
		chain = verified[0]
	}
	if chain == nil {
		return
	}
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String()) // "" for a Unix socket
	conn.endUse.Store(new(p.presented.Open(chain, host)))
	if conn.Closed() {
		conn.releaseCertificate()
	}
}

func (c *limitedConn) releaseCertificate() {
	if end := c.endUse.Swap(nil); end != nil {
		(*end)()
	}
}
