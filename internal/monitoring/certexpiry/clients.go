package certexpiry

import (
	"crypto/x509"
	"maps"
	"strings"
	"sync"
	"time"
)

// maxUses bounds Clients. The certificates that are due last are evicted first.
const maxUses = 256

// Clients remembers the certificates that clients present. The zero value is ready for any goroutine.
type Clients struct {
	// Due is optional. It judges certificates whose dates do not tell their lifetime.
	Due func(*x509.Certificate) time.Time
	// Revoked is optional. The chains that it reports are not listed.
	Revoked func(chain []*x509.Certificate) bool

	mu   sync.Mutex
	uses map[holder]*use
}

// holder identifies one use of a certificate. end is the certificate's expiry in Unix seconds.
type holder struct {
	user, host string
	end        int64
}

type use struct {
	chain []*x509.Certificate
	due   time.Time
	seen  time.Time // zero if the client has changed to a newer certificate since
	open  int       // connections
}

// current reports whether a client still seems to depend on the certificate. A certificate that nobody
// has presented since it became due was renewed on time. An open connection counts only for a
// long-lived certificate, because connections usually outlive a short-lived certificate.
func (u *use) current(now time.Time) bool {
	end := u.chain[0].NotAfter
	if u.open > 0 && end.Sub(u.due) == notice && now.Before(end.Add(day)) {
		return true
	}
	return now.Sub(u.seen) < day && (now.Before(u.due) || u.seen.After(u.due))
}

// Open notes a connection with a verified chain. The caller calls closed once, when the connection ends.
func (c *Clients) Open(chain []*x509.Certificate, host string) (closed func()) {
	leaf, now := chain[0], time.Now()
	key := holder{strings.ToValidUTF8(leaf.Subject.CommonName, "?"), host, leaf.NotAfter.Unix()}
	c.mu.Lock()
	defer c.mu.Unlock()
	u := c.uses[key]
	if u == nil {
		u = &use{chain: chain, due: due(leaf)}
		if c.Due != nil {
			u.due = c.Due(leaf)
		}
		c.add(key, u, now)
	}
	u.seen = now
	u.open++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		u.open--
	}
}

// add treats a new certificate as a renewal of the user's older certificates on the same host. An older
// certificate counts again when it is presented again.
func (c *Clients) add(key holder, added *use, now time.Time) {
	if c.uses == nil {
		c.uses = map[holder]*use{}
	}
	last, lastDue := key, added.due
	for other, u := range c.uses {
		if other.user == key.user && other.host == key.host && other.end < key.end {
			u.seen = time.Time{}
		}
		if !u.current(now) {
			delete(c.uses, other)
		} else if u.due.After(lastDue) {
			last, lastDue = other, u.due
		}
	}
	c.uses[key] = added
	if len(c.uses) > maxUses {
		delete(c.uses, last)
	}
}

// List returns the certificates that clients depend on, and their CAs.
func (c *Clients) List(trusted []*x509.Certificate) (all []Entry) {
	c.mu.Lock()
	maps.DeleteFunc(c.uses, func(_ holder, u *use) bool { return !u.current(time.Now()) })
	uses := maps.Clone(c.uses)
	c.mu.Unlock()
	for key, u := range uses {
		if c.Revoked != nil && c.Revoked(u.chain) {
			continue
		}
		entries := Chain(Client, u.chain, trusted)
		entries[0].User, entries[0].From, entries[0].Due = key.user, key.host, u.due
		all = append(all, entries...)
	}
	return all
}

// Expired returns the verified chain of a refused certificate whose only fault is that it has expired.
// It returns nil for any other certificate, so strangers cannot add to the list.
func Expired(sent, trusted []*x509.Certificate) []*x509.Certificate {
	if len(sent) == 0 || time.Now().Before(sent[0].NotAfter) {
		return nil
	}
	chains, err := sent[0].Verify(x509.VerifyOptions{
		Roots: poolOf(trusted), Intermediates: poolOf(sent[1:]), CurrentTime: sent[0].NotAfter,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return nil
	}
	return chains[0]
}

func poolOf(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certificates {
		pool.AddCert(c)
	}
	return pool
}
