package enroll

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/member/membership"
	"pando/internal/network/netaddr"
	"pando/internal/network/peer"
	"pando/internal/security/ca"
	"pando/internal/security/traffic"
)

// certifiedJoiner shows a member's certificate that exists only in memory.
func certifiedJoiner(a *ca.Authority, s Setup) (*joiner, error) {
	key, err := ca.NewKey()
	if err != nil {
		return nil, err
	}
	request := ca.Request{Kind: ca.Member, Name: s.Config.Name, Lifetime: s.Config.Enrollment.CertLifetime}
	certificate, err := a.Sign(request, key.Public(), time.Now())
	if err != nil {
		return nil, err
	}
	j := newJoiner(&Token{CA: ca.FingerprintOf(a.Certificate)}, s)
	secured := j.client.Transport.(*http.Transport).TLSClientConfig
	secured.Certificates = []tls.Certificate{{Certificate: [][]byte{certificate.Raw}, PrivateKey: key}}
	j.secret, secured.NextProtos = nil, nil
	return j, nil
}

// MemberClient returns a client for the peer ports of the cluster that has a CA. It writes no file.
func MemberClient(a *ca.Authority, s Setup) (*http.Client, error) {
	j, err := certifiedJoiner(a, s)
	if err != nil {
		return nil, err
	}
	return j.client, nil
}

// IsListed reports whether a cluster has a member at the peer URLs of this machine. A name would not
// do: machines for a drill may have the names of the real ones.
func IsListed(cfg *config.Config, replies []peer.Reply) bool {
	machine, _ := netaddr.Read() // without addresses, the machine is not listed
	return slices.ContainsFunc(replies, func(r peer.Reply) bool {
		own := membership.ChooseURLs(cfg, machine, membership.URLs{}, []string{r.At}).Peer
		return slices.ContainsFunc(r.Members, func(m peer.Member) bool { return m.IsAt(own) })
	})
}

// JoinWithCA is Join for a machine that has the CA from a backup. It asks each peer URL once. final
// says that another attempt would be of no use.
func (id *Identity) JoinWithCA(ctx context.Context, a *ca.Authority, urls []string) (final bool, err error) {
	cfg := id.start.Config
	j, err := certifiedJoiner(a, id.start)
	if err := errors.Join(err, canCreate(cfg.DataDir)); err != nil {
		return true, err
	}
	for _, url := range urls {
		j.token.Addresses = append(j.token.Addresses, strings.TrimPrefix(url, "https://"))
	}
	w, final, err := j.askEach(ctx, cfg)
	if err != nil {
		return final, err
	}
	return true, id.settle(a, w)
}

// admitCertified admits a machine that has shown a member's certificate. The answer lacks the CA:
// a certificate expires, and must not be a way to a key that does not.
func (s *Service) admitCertified(ctx context.Context, asks application, joiner *traffic.Client) (*welcome, error) {
	v, err := s.current(ctx)
	if err != nil {
		return nil, err
	}
	if !s.Secured(v) {
		return nil, errStarting
	}
	joiner.User = "restore"
	place, err := s.addMember(traffic.WithClient(ctx, joiner), asks, joiner.Address)
	if err != nil {
		return nil, err
	}
	s.log.Info("admitted a member that has a certificate of the cluster's CA",
		zap.String("name", asks.Name), zap.String("from", joiner.Address))
	return &welcome{wirePlace: *place}, nil
}
