package ca

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// OwnGeneration is the generation of RootPair. It cannot be revoked: the CA's key lies beside it.
const OwnGeneration = "member"

const (
	// rootLifetime does not follow the members': a client keeps the certificate that it has read.
	rootLifetime = year
	// maxHosts bounds the hosts that a certificate keeps from earlier ones.
	maxHosts = 100
	// firstYear is the earliest that a clock can say once it has been set.
	firstYear = 2025
)

// Own describes a member's certificates.
type Own struct {
	Name  string
	Hosts []string // under which it may be reached
	// ClientHosts are further ones for the client port. They are not kept once they are no longer given.
	ClientHosts []string
	Lifetime    time.Duration
}

// OwnPairs are the pairs that Renew keeps valid.
var OwnPairs = []Pair{MemberPair, ServerPair, RootPair}

func (o Own) request(p Pair) Request {
	switch p {
	case MemberPair:
		return Request{Kind: Member, Name: o.Name, Hosts: certifiable(o.Hosts), Lifetime: o.Lifetime}
	case ServerPair:
		hosts := certifiable(slices.Concat(o.ClientHosts, o.Hosts))
		return Request{Kind: Server, Name: o.Name, Hosts: hosts, Lifetime: o.Lifetime}
	}
	return Request{Kind: Client, Name: "root", Generation: OwnGeneration, Lifetime: rootLifetime}
}

// Renew signs those of a member's certificates that are missing, damaged or due, and returns which.
// A pair keeps its key, so that whoever reads both files finds a match at every moment.
func (d Dir) Renew(o Own, now time.Time) (renewed []Pair, err error) {
	issuer, err := d.Certificate(CAPair)
	if err != nil {
		return nil, err
	}
	if old := d.Usable(MemberPair, issuer); old != nil {
		// The cluster may still know the member by a host that its flags have lost.
		o.Hosts = slices.Concat(o.Hosts, hostsOf(old))
	}
	for _, p := range OwnPairs {
		r, old := o.request(p), d.Usable(p, issuer)
		if old != nil && !due(old, issuer, r, now) {
			continue
		}
		if err := d.sign(p, r, now); err != nil {
			return renewed, err
		}
		renewed = append(renewed, p)
	}
	return renewed, nil
}

// Usable returns a pair's certificate if it matches its key and the CA has signed it, or else nil.
func (d Dir) Usable(p Pair, issuer *x509.Certificate) *x509.Certificate {
	pair, err := tls.LoadX509KeyPair(d.CertFile(p), d.KeyFile(p))
	if err != nil || pair.Leaf.CheckSignatureFrom(issuer) != nil {
		return nil
	}
	return pair.Leaf
}

// due reports whether a certificate has used a third of its time, or differs from the request. One
// that lasts too long was made with another --cert-lifetime, or while the clock was ahead.
func due(c, issuer *x509.Certificate, r Request, now time.Time) bool {
	left := c.NotAfter.Sub(now)
	if left < r.Lifetime/3*2 && c.NotAfter.Before(issuer.NotAfter) {
		return true
	}
	if now.Year() >= firstYear && (left > r.Lifetime+time.Minute || now.Before(c.NotBefore)) {
		return true
	}
	sameHosts := slices.Equal(slices.Sorted(slices.Values(hostsOf(c))), slices.Sorted(slices.Values(r.Hosts)))
	return !sameHosts || c.Subject.CommonName != r.Name || !r.Kind.Marks(c)
}

func (d Dir) sign(p Pair, r Request, now time.Time) error {
	a, err := d.Authority()
	if err != nil {
		return err
	}
	key, err := d.publicKey(p)
	if err != nil {
		return err
	}
	c, err := a.Sign(r, key, now)
	if err != nil {
		return err
	}
	text := Encode(c)
	if p == MemberPair {
		text = append(text, Encode(a.Certificate)...)
	}
	return WriteFile(d.CertFile(p), text, 0o644)
}

// publicKey returns the key of a pair. A pair whose files do not match gets a new one.
func (d Dir) publicKey(p Pair) (crypto.PublicKey, error) {
	if pair, err := tls.LoadX509KeyPair(d.CertFile(p), d.KeyFile(p)); err == nil {
		return pair.Leaf.PublicKey, nil
	}
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	return key.Public(), WriteFile(d.KeyFile(p), EncodeKey(key), 0o600)
}

func hostsOf(c *x509.Certificate) []string {
	hosts := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

var dnsName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\*\.)?[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$`)
})

// certifiable returns the first maxHosts hosts that a certificate can name, as hostsOf spells them.
func certifiable(hosts []string) []string {
	var all []string
	for _, host := range hosts {
		host = strings.ToLower(strings.TrimSuffix(host, "."))
		ip, err := netip.ParseAddr(host)
		if err == nil {
			host = ip.WithZone("").Unmap().String()
		}
		valid := err == nil && !ip.IsUnspecified() || err != nil && dnsName().MatchString(host)
		if valid && len(all) < maxHosts && !slices.Contains(all, host) {
			all = append(all, host)
		}
	}
	return all
}
