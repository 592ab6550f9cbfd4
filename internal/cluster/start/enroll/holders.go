package enroll

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/monitoring/certexpiry"
	"pando/internal/monitoring/metrics"
	"pando/internal/security/auth"
	"pando/internal/security/ca"
	"pando/internal/security/policy"
	"pando/store"
)

// Holder is a user who has been given certificates.
type Holder struct {
	Name string `json:"name"`
	// Generation is that of the newest certificate. The type generation says which others are valid.
	Generation string    `json:"generation"`
	Allow      []string  `json:"allow"`   // paths, as in package policy
	Expires    time.Time `json:"expires"` // of the newest certificate
	// Adopted says that the user existed before, and may have further roles.
	Adopted bool `json:"adopted,omitempty"`

	// A member of 1.1.0 drops the fields below when it issues a certificate.

	By     []string `json:"by,omitempty"`     // the callers who have asked for this generation's certificates
	Issuer string   `json:"issuer,omitempty"` // the fingerprint of the CA that signed the newest
	// Ended says that the user needs a new certificate: the CA is new, or a caller's were revoked.
	Ended bool `json:"ended,omitempty"`
	// AllowRead are the paths that it may only read. Releases before 1.5.0 drop them.
	AllowRead []string `json:"allowRead,omitempty"`
	// TTL is the lifetime of the newest certificate, in seconds. Releases before 1.6.0 drop it.
	TTL int64 `json:"ttl,omitempty"`

	// Releases before 1.14.0 drop the next three fields.

	// Oldest is the generation of the oldest valid certificate. It is empty if that is Generation.
	Oldest string `json:"oldest,omitempty"`
	// Distinct says that only one certificate has Generation.
	Distinct bool `json:"distinct,omitempty"`
	// LastExpires is the latest expiry of the valid certificates.
	LastExpires time.Time `json:"lastExpires,omitzero"`

	// Rights are what the certificates allow now. Only responses have them.
	Rights policy.Summary `json:"rights,omitzero"`
}

// CertificateRequest asks for a certificate.
type CertificateRequest struct {
	PublicKey []byte `json:"publicKey"` // PKIX, in DER
	// Allow and AllowRead are prefixes. Together they replace the rights of the holder's role, unless
	// both are empty. Keys and ReadKeys complete them to paths, as policy.SplitPaths says.
	Allow     []string `json:"allow,omitempty"`
	AllowRead []string `json:"allowRead,omitempty"`
	Keys      []string `json:"keys,omitempty"`
	ReadKeys  []string `json:"readKeys,omitempty"`
	TTL       int64    `json:"ttl"` // seconds
}

// Certificate is the answer to a CertificateRequest.
type Certificate struct {
	Holder
	Certificate string `json:"certificate"` // in PEM, as CA is
	CA          string `json:"ca"`
}

const (
	maxHolders  = 10_000
	maxPrefixes = 100
	maxTTL      = int64(100 * 365 * 24 * time.Hour / time.Second)
)

var holderName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@:-]{0,63}$`)
})

// CheckName says why a holder cannot have a name. It becomes the name of a user and of two files.
func CheckName(name string) error {
	switch {
	case !holderName().MatchString(name):
		return refuse(http.StatusBadRequest, "a name has up to 64 letters, digits and . _ @ : -, and begins with a letter or a digit")
	case name == string(ca.CAPair), name == auth.GuestName:
		return refuse(http.StatusBadRequest, "the name %s is reserved: choose another", name)
	}
	return nil
}

func checkTTL(seconds int64) error {
	if seconds < 1 || seconds > maxTTL {
		return refuse(http.StatusBadRequest, "the ttl has to be from 1 second to 100 years")
	}
	return nil
}

func (r *CertificateRequest) prefixes() int { return len(r.Allow) + len(r.AllowRead) }

func (r *CertificateRequest) check(name string) error {
	switch {
	case name == auth.RootName && r.prefixes() > 0:
		return refuse(http.StatusBadRequest, "root may do everything: omit --allow and --allow-read, or choose another name")
	case r.prefixes() > maxPrefixes:
		return refuse(http.StatusBadRequest, "a certificate can have up to %d paths", maxPrefixes)
	}
	for _, prefix := range slices.Concat(r.Allow, r.AllowRead) {
		if err := policy.CheckStars(prefix + "*"); err != nil {
			return refuse(http.StatusBadRequest, "%s: %v", policy.Word(prefix+"*"), err)
		}
	}
	return errors.Join(CheckName(name), checkTTL(r.TTL))
}

// issue signs a certificate. Earlier ones of that name stay valid, so that a program can be given
// a new one without a gap.
func (s *Service) issue(ctx context.Context, by caller, name string, r CertificateRequest) (*Certificate, error) {
	if err := r.check(name); err != nil {
		return nil, err
	}
	key, err := x509.ParsePKIXPublicKey(r.PublicKey)
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "the public key cannot be read: %v", err)
	}
	a, err := s.authority()
	if err != nil {
		return nil, err
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	v, err := s.current(ctx)
	if err = cmp.Or(err, s.checkCaller(by)); err != nil {
		return nil, err
	}
	h, err := s.holderFor(v, name)
	if err != nil {
		return nil, err
	}
	absent := !s.hasBothUsers(v, name)
	h.advance()
	h.By = slices.Compact(slices.Sorted(slices.Values(append(h.callers(), by.recorded()))))
	if r.prefixes() > 0 {
		h.Allow = without(policy.JoinPaths(r.Allow, r.Keys), nil)
		h.AllowRead = without(policy.JoinPaths(r.AllowRead, r.ReadKeys), h.Allow)
	}
	lifetime := time.Duration(r.TTL) * time.Second
	c, err := a.Sign(ca.Request{Kind: ca.Client, Name: name, Generation: h.Generation, Lifetime: lifetime}, key, time.Now())
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "cannot sign: %v", err)
	}
	h.Expires, h.TTL, h.Issuer = c.NotAfter, r.TTL, issuerID(a.Certificate)
	h.LastExpires = h.lastExpiry()
	if absent {
		// This record says whose the user is, whatever fails afterwards. It admits no certificate,
		// so neither a removed user's certificates return, nor does endOrphans find a new one.
		pending := h
		pending.end()
		if err := s.write(ctx, v, holderTable, name, pending); err != nil {
			return nil, err
		}
		v = s.o.Member.View()
	}
	if err := s.grant(ctx, h, r.prefixes() > 0); err != nil {
		return nil, err
	}
	if err := s.write(ctx, v, holderTable, name, h); err != nil {
		return nil, err
	}
	if err := s.checkCaller(by); err != nil {
		return nil, err
	}
	if name != auth.RootName && !s.hasBothUsers(s.o.Member.View(), name) {
		return nil, errRaced // the deletion may have missed the record, so the certificate must not be sent
	}
	s.log.Info("issued a certificate", zap.String("user", name), zap.Strings("allow", h.Allow),
		zap.Strings("allow-read", h.AllowRead), zap.Time("expires", h.Expires))
	return &Certificate{withRights(h, s.o.Policy.Rules()), string(ca.Encode(c)), string(ca.Encode(a.Certificate))}, nil
}

// holderFor returns the record that a new certificate for a name continues. The record has Ended
// unless the earlier certificates stay valid.
func (s *Service) holderFor(v *store.View, name string) (Holder, error) {
	h, index := read[Holder](v, holderTable, name)
	if index == 0 && len(s.generationsIn(v)) >= maxHolders {
		return h, refuse(http.StatusConflict, "%d names have certificates, which is the limit: revoke some", maxHolders)
	}
	if exists := s.hasUser(name); index == 0 || !exists {
		return Holder{Name: name, Adopted: exists, Ended: true}, nil
	}
	h.Ended = h.Ended || !s.hasBothUsers(v, name)
	return h, nil
}

func issuerID(c *x509.Certificate) string { return fmt.Sprintf("%x", ca.FingerprintOf(c)) }

// Holders lists them by name.
func (s *Service) Holders(v *store.View) []Holder {
	all := []Holder{}
	for _, h := range each[Holder](v, holderTable) {
		if !h.Expires.IsZero() { // or it is being revoked
			h.LastExpires = h.lastExpiry()
			all = append(all, h)
		}
	}
	return all
}

// ClientDue returns when the renewal of a client's certificate becomes overdue. The cluster's
// certificates are backdated, so the lifetime comes from the record of the user's newest certificate.
func (s *Service) ClientDue(c *x509.Certificate) time.Time {
	h, _ := read[Holder](s.o.Member.View(), holderTable, c.Subject.CommonName)
	if c.NotAfter.After(h.Expires) { // this older certificate was issued for longer
		return certexpiry.Due(c.NotAfter, 0)
	}
	return certexpiry.Due(c.NotAfter, time.Duration(h.TTL)*time.Second)
}

// CertificateEnds lists the member's own certificates, and each user's newest certificate. It omits
// the certificates issued to root, because unrelated programs and browsers share that name.
func (s *Service) CertificateEnds() (all []metrics.Certificate) {
	for pair, end := range s.o.Identity.Ends() {
		// The member renews these certificates early, so they can have three times the usual notice.
		// The cap prevents an overflow.
		due := certexpiry.Due(end, 3*min(s.o.Identity.start.Config.Enrollment.CertLifetime, 365*24*time.Hour))
		all = append(all, metrics.Certificate{Kind: string(pair), Expires: end, Due: due})
	}
	for _, h := range s.Holders(s.o.Member.View()) {
		if !h.Ended && h.Name != auth.RootName {
			due := certexpiry.Due(h.Expires, time.Duration(h.TTL)*time.Second)
			all = append(all, metrics.Certificate{Kind: certexpiry.Client, User: h.Name, Expires: h.Expires, Due: due})
		}
	}
	return all
}
