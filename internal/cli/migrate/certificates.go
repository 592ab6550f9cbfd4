package migrate

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"net/url"
	"slices"

	"github.com/coreos/go-semver/semver"
	"go.uber.org/zap"

	"pando/internal/cluster/etcd3"
	"pando/internal/cluster/porttls"
	"pando/internal/network/tlsconfig"
	"pando/internal/security/access"
)

const reissue = `Replace the file while etcd still runs: see "Old certificates" in reference/tls.md`

// errOtherCA is no obstacle, because each member may trust only the CAs of the other members.
var errOtherCA = errors.New("its CA is not among this member's trusted CAs")

// CheckCertificates loads the certificates of f.Config as a start does, and logs the same warnings.
// In a cluster, it also verifies the peer certificate as a member with the same settings would.
func (f *Facts) CheckCertificates(log *zap.Logger) {
	peers, err := porttls.Try(*f.Config, log)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission): // this may be another machine
		f.Unchecked = append(f.Unchecked, "the certificates: "+err.Error())
	case err != nil:
		f.Add(f.Self().Name, "would not start: "+err.Error(), reissue)
	}
	if peers == nil || len(f.Members) < 2 {
		return
	}
	switch err := f.verifyPeer(peers); {
	case errors.Is(err, errOtherCA):
		f.Unchecked = append(f.Unchecked, "the peer certificate's chain: "+err.Error())
	case err != nil:
		f.Add(f.Self().Name, "has a peer certificate that Pando refuses: "+err.Error(), reissue)
	}
}

// contradictions are those with which the member would exit in the place of its etcd.
func (f *Facts) contradictions() []etcd3.Contradiction {
	self := f.Self()
	if f.Config == nil || self.Pando {
		return nil
	}
	text := self.Version
	if text == "" && !(f.Running && f.begun()) { // Pando's /version says nothing about etcd
		text = f.ClusterVersion
	}
	version, err := semver.NewVersion(text)
	if err != nil {
		return nil
	}
	demanded := !version.LessThan(semver.Version{Major: 3, Minor: 4})
	all := etcd3.Contradictions(f.Config, func(access.Restriction) bool { return demanded })
	return slices.DeleteFunc(all, func(c etcd3.Contradiction) bool { return c.Opens }) // such a port stays closed
}

// Self returns the member whose settings were given. It has no name if no member matches them.
func (f *Facts) Self() Member {
	if f.Config == nil {
		return Member{}
	}
	if i := slices.IndexFunc(f.Members, func(m Member) bool { return m.Name == f.Config.Name }); i >= 0 {
		return f.Members[i]
	}
	return Member{PeerURLs: f.Config.AdvertisePeer}
}

func (f *Facts) verifyPeer(peers *tlsconfig.Source) error {
	shown, _ := peers.InUse()
	if len(shown) == 0 {
		return nil
	}
	for _, text := range f.Self().PeerURLs {
		u, err := url.Parse(text) // Judge reports a URL that cannot be parsed
		if err != nil || u.Scheme != "https" {
			continue
		}
		err = verify(peers, shown[0], u.Hostname(), x509.ExtKeyUsageServerAuth)
		if err == nil && f.Config.PeerTLS.DemandsCertificates() {
			err = verify(peers, shown[len(shown)-1], "", x509.ExtKeyUsageClientAuth)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func verify(peers *tlsconfig.Source, pair *tls.Certificate, host string, usage x509.ExtKeyUsage) error {
	chain, weak := x509.NewCertPool(), signedWithSHA1(pair.Leaf)
	for _, der := range pair.Certificate[1:] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		chain.AddCert(c)
		weak = weak || signedWithSHA1(c)
	}
	_, err := pair.Leaf.Verify(x509.VerifyOptions{
		Roots: peers.Client().RootCAs, Intermediates: chain, DNSName: host, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	// Package x509 adds a reason to this text if it has found the CA, and has refused it.
	lacksCA := err != nil && err.Error() == x509.UnknownAuthorityError{}.Error()
	if lacksCA && !weak {
		return errOtherCA
	}
	return err
}

func signedWithSHA1(c *x509.Certificate) bool {
	return c.SignatureAlgorithm == x509.SHA1WithRSA || c.SignatureAlgorithm == x509.ECDSAWithSHA1
}
