// Package certexpiry keeps the one list of a server's certificates that will expire: the certificates of
// its ports, the certificates that its clients present, and the CAs of both. The metrics,
// `pando status` and the daily warning all read this list.
package certexpiry

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/monitoring/metrics"
)

// The kinds of certificates, as the metrics label them.
const (
	CA     = "ca"
	Server = "server" // of the client port
	Member = "member" // of the peer port
	Client = "client"
)

const (
	day = 24 * time.Hour
	// notice is how long before its end a long-lived certificate is reported.
	notice = 14 * day
	// maxIssuers bounds a chain, because CAs can sign each other.
	maxIssuers = 8
)

// Entry is one certificate of the list.
type Entry struct {
	metrics.Certificate
	Subject string // "" if only the end is known
	From    string // the host of a client that has presented the certificate
}

// Due returns when a renewal becomes overdue. A short-lived certificate gets a sixteenth of its lifetime
// as notice, because Vault's agent renews when as little as 7 % is left. A lifetime of 0 is unknown.
func Due(end time.Time, lifetime time.Duration) time.Time {
	return end.Add(-min(notice, cmp.Or(lifetime/16, notice)))
}

func due(c *x509.Certificate) time.Time { return Due(c.NotAfter, c.NotAfter.Sub(c.NotBefore)) }

// Chain returns the entries of a chain's first certificate, and then of its CAs. A trusted CA that has
// signed nothing in use is not listed, so an old CA may stay in a bundle.
func Chain(kind string, chain, trusted []*x509.Certificate) (all []Entry) {
	candidates := slices.Concat(chain[1:], trusted)
	for c := chain[0]; c != nil && len(all) <= maxIssuers; c = issuer(c, candidates) {
		end := metrics.Certificate{Kind: kind, Expires: c.NotAfter, Due: due(c)}
		all = append(all, Entry{Certificate: end, Subject: c.Subject.String()})
		kind = CA
	}
	return all
}

// issuer returns the longest-lasting certificate of the CA that has signed c. It returns nil for a root.
func issuer(c *x509.Certificate, candidates []*x509.Certificate) (found *x509.Certificate) {
	for _, ca := range candidates {
		signed := bytes.Equal(c.RawIssuer, ca.RawSubject) && keyFits(c, ca)
		if signed && (found == nil || ca.NotAfter.After(found.NotAfter)) {
			found = ca
		}
	}
	if found == c {
		return nil
	}
	return found
}

// keyFits tells CAs of the same name apart. Each scrape calls it for hundreds of certificates, so it
// checks the signature last.
func keyFits(c, ca *x509.Certificate) bool {
	if len(c.AuthorityKeyId) > 0 && len(ca.SubjectKeyId) > 0 {
		return bytes.Equal(c.AuthorityKeyId, ca.SubjectKeyId)
	}
	sameRoot := bytes.Equal(c.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo)
	return sameRoot || c.CheckSignatureFrom(ca) == nil
}

// Earliest returns, for each kind and user, the certificate that is due first. An issued certificate
// counts only if no certificate of its kind and user is in use.
func Earliest(inUse []Entry, issued []metrics.Certificate) (all []Entry) {
	all = slices.SortedFunc(slices.Values(inUse), func(a, b Entry) int { return a.Due.Compare(b.Due) })
	for _, c := range issued {
		all = append(all, Entry{Certificate: c})
	}
	byLabels := func(a, b Entry) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.User, b.User)) }
	slices.SortStableFunc(all, byLabels)
	return slices.CompactFunc(all, func(a, b Entry) bool { return byLabels(a, b) == 0 })
}

// Warnings logs overdue renewals. The zero value is ready for any goroutine.
type Warnings struct {
	mu     sync.Mutex
	logged map[metrics.Certificate]time.Time // only entries of the latest list
}

// Log warns of each overdue entry, unless it has done so within the last day.
func (w *Warnings) Log(log *zap.Logger, list []Entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.logged
	maps.DeleteFunc(before, func(_ metrics.Certificate, at time.Time) bool { return time.Since(at) >= day })
	w.logged = map[metrics.Certificate]time.Time{}
	for _, e := range list {
		if time.Now().Before(e.Due) {
			continue
		}
		key := metrics.Certificate{Kind: e.Kind, User: e.User, Expires: e.Expires.UTC()}
		w.logged[key] = cmp.Or(before[key], time.Now())
		if before[key].IsZero() {
			log.Warn("a certificate must be renewed ("+e.Kind+")", zap.String("certificate", e.Kind), zap.Time("expires", e.Expires),
				zap.String("name", cmp.Or(e.User, e.Subject)), zap.String("client", e.From))
		}
	}
}
