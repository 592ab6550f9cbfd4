package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
)

// revoked are certificates that no longer count.
type revoked map[revocation]bool

// revocation identifies a certificate by the caName of its issuer, and by its serial number.
type revocation struct{ issuer, serial string }

func (r revoked) has(c *x509.Certificate) bool {
	serial := c.SerialNumber.String()
	return slices.ContainsFunc(namesOfCA(c.Issuer), func(name string) bool { return r[revocation{name, serial}] })
}

// namesOfCA returns the names that a CA's revocation list may have. Some programs drop the parts that
// pkix.Name has no field for, such as DC and the e-mail address.
func namesOfCA(n pkix.Name) []string {
	return []string{caName(n.Names), caName(slices.Concat(n.ToRDNSequence()...))}
}

// caName is the same for all spellings of a name. Programs that write revocation lists change the types
// of the name's strings, and reorder its parts. RFC 5280 also ignores case and extra spaces.
func caName(name []pkix.AttributeTypeAndValue) string {
	emailAddress := asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1} // which a list may lack by itself
	var parts []string
	for _, part := range name {
		if part.Type.Equal(emailAddress) {
			continue
		}
		words := strings.Fields(strings.ToLower(fmt.Sprint(part.Value)))
		parts = append(parts, fmt.Sprintf("%s=%q", part.Type, words))
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

// narrowedError refuses a certificate that the authorities vouch for.
type narrowedError struct{ advice }

func (e *narrowedError) Error() string {
	return "tls: the certificate is valid, but not allowed"
}

// parseRevoked reads revocation lists: any number of them, either in PEM or in DER.
func parseRevoked(f file, text []byte) (*revoked, []*x509.RevocationList, error) {
	blocks, err := f.find(text, "a revocation list ("+listBlock+")", isList)
	if err != nil {
		return nil, nil, err
	}
	const bitString = 0x03 // each list in DER has this byte, and no text has it
	if plain := unwrap(text); bytes.Contains(plain, beginPEM) && slices.Contains(plain, bitString) {
		return nil, nil, f.wrong("mixes PEM and DER: convert each list in DER with `openssl crl -inform DER`")
	}
	all, lists := revoked{}, []*x509.RevocationList(nil)
	for _, b := range blocks {
		list, err := parseList(b.Bytes)
		if err != nil {
			return nil, nil, f.wrong("%w", err)
		}
		issuer := caName(list.Issuer.Names)
		for _, c := range list.RevokedCertificateEntries {
			all[revocation{issuer, c.SerialNumber.String()}] = true
		}
		lists = append(lists, list)
	}
	return &all, lists, nil
}

// listV1 is a revocation list of version 1, which has no field for its version (RFC 5280, section 5.1).
type listV1 struct {
	Signed struct {
		Algorithm  pkix.AlgorithmIdentifier
		Issuer     asn1.RawValue
		ThisUpdate time.Time
		NextUpdate time.Time                 `asn1:"optional"`
		Revoked    []pkix.RevokedCertificate `asn1:"optional"`
	}
	Algorithm pkix.AlgorithmIdentifier
	Signature asn1.BitString
}

// parseList reads a revocation list in DER. Package x509 refuses version 1, which `openssl ca -gencrl`
// writes unless it is given a crlnumber.
func parseList(der []byte) (*x509.RevocationList, error) {
	list, refused := x509.ParseRevocationList(der)
	if refused == nil {
		return list, nil
	}
	var old listV1
	var issuer pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &old); err != nil {
		return nil, refused
	}
	if _, err := asn1.Unmarshal(old.Signed.Issuer.FullBytes, &issuer); err != nil {
		return nil, err
	}
	list = &x509.RevocationList{NextUpdate: old.Signed.NextUpdate}
	list.Issuer.FillFromRDNSequence(&issuer)
	for _, c := range old.Signed.Revoked {
		entry := x509.RevocationListEntry{SerialNumber: c.SerialNumber}
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, entry)
	}
	return list, nil
}

func (s *Source) loadRevoked() error {
	if s.o.CRLFile == "" {
		return nil
	}
	f := file{s.o.Port + "-crl-file", s.o.CRLFile}
	s.revoked = &watched[revoked]{
		files: []file{f},
		parse: func(contents [][]byte) (*revoked, error) {
			all, lists, err := parseRevoked(f, contents[0])
			for _, list := range lists {
				s.remarkList(f, list)
			}
			return all, err
		},
		changed: func(r *revoked) {
			s.log.Info("a new revocation list of the "+s.o.Port+" port is in use from now on", zap.String("file", f.path), zap.Int("revoked", len(*r)))
		},
		log: s.log, unusable: "the new revocation list of the " + s.o.Port + " port cannot be used, the old one stays",
	}
	return s.revoked.load()
}

// remarkList warns of a revocation list that may not do what it is there for.
func (s *Source) remarkList(f file, list *x509.RevocationList) {
	issuer := zap.Stringer("issuer", list.Issuer)
	if !list.NextUpdate.IsZero() && time.Now().After(list.NextUpdate) {
		s.log.Warn("the revocation list of the "+s.o.Port+" port is out of date, and is used anyway: fetch a new one",
			zap.String("file", f.path), issuer, zap.Time("next_update", list.NextUpdate))
	}
	t := s.trust()
	isIssuer := func(c *x509.Certificate) bool {
		return slices.Contains(namesOfCA(c.Subject), caName(list.Issuer.Names))
	}
	if t.authorities != nil && !slices.ContainsFunc(t.authorities, isIssuer) {
		s.log.Warn("the revocation list of the "+s.o.Port+" port was not issued by a CA in "+t.flag+": unless it is by an intermediate one, it revokes nothing",
			zap.String("file", f.path), issuer)
	}
}

// narrow has a configuration let in only some of those whom the authorities vouch for. It counts for either end.
func (s *Source) narrow(c *tls.Config) {
	if s.revoked != nil || s.o.Accept != nil || len(s.o.AllowedCNs)+len(s.o.AllowedHostnames) > 0 {
		c.VerifyConnection = s.checkPeer
	}
}

// checkPeer is tls.Config.VerifyConnection. It wants one chain in which nothing was revoked, and the allowed names in the
// certificate at its beginning.
func (s *Source) checkPeer(state tls.ConnectionState) error {
	if len(state.VerifiedChains) == 0 {
		return &narrowedError{advisef("its certificate is not signed by a trusted CA")}
	}
	leaf := state.VerifiedChains[0][0]
	if s.o.Accept != nil {
		if err := s.o.Accept(leaf); err != nil {
			return &narrowedError{advisef("%v", err)}
		}
	}
	if names := s.o.AllowedCNs; len(names) > 0 && !slices.Contains(names, leaf.Subject.CommonName) {
		return &narrowedError{advisef("its certificate is for %s, and --%s-cert-allowed-cn allows only other names", name(leaf), s.o.Port)}
	}
	if hosts := s.o.AllowedHostnames; len(hosts) > 0 && !slices.ContainsFunc(hosts, func(h string) bool { return leaf.VerifyHostname(h) == nil }) {
		return &narrowedError{advisef("its certificate, for %s, names none of the hosts of --%s-cert-allowed-hostname", name(leaf), s.o.Port)}
	}
	if s.revoked == nil {
		return nil
	}
	all := *s.revoked.get()
	var first *x509.Certificate
	for _, chain := range state.VerifiedChains {
		i := slices.IndexFunc(chain, all.has)
		if i < 0 {
			return nil
		}
		first = chain[i]
	}
	return &narrowedError{advisef("the certificate %s was revoked: it is in --%s-crl-file", name(first), s.o.Port)}
}
