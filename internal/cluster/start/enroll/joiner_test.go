package enroll

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"pando/internal/security/ca"
)

// The CA's certificate is public, so anybody can send it along with his own.
func TestOnlyAMemberGetsTheSecret(t *testing.T) {
	ours, _ := ca.New()
	theirs, _ := ca.New()
	key, _ := ca.NewKey()
	j := &joiner{token: &Token{CA: ca.FingerprintOf(ours.Certificate)}}
	for _, signer := range []*ca.Authority{ours, theirs} {
		for _, kind := range []ca.Kind{ca.Member, ca.Server, ca.Client} {
			leaf, err := signer.Sign(ca.Request{Kind: kind, Name: "a", Lifetime: time.Hour}, key.Public(), time.Now())
			if err != nil {
				t.Fatal(err)
			}
			err = j.verify(tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf, signer.Certificate, ours.Certificate}})
			if want := signer == ours && kind == ca.Member; (err == nil) != want {
				t.Errorf("%s, by our CA: %t: %v", kind, signer == ours, err)
			}
		}
	}
}

func TestARemoteJoinerNeedsAnAddress(t *testing.T) {
	for _, c := range []struct {
		url, from string
		ok        bool
	}{
		{"https://10.0.0.2:2380", "10.0.0.2", true}, {"https://127.0.0.2:2380", "127.0.0.1", true},
		{"https://127.0.0.1:2380", "10.0.0.2", false}, {"https://localhost:2380", "10.0.0.2", false},
		{"http://10.0.0.2:2380", "10.0.0.2", false}, {"https://10.0.0.2:0", "10.0.0.2", false},
	} {
		if err := (&application{Name: "b", PeerURLs: []string{c.url}}).check(c.from); (err == nil) != c.ok {
			t.Errorf("%s from %s: %v", c.url, c.from, err)
		}
	}
}
