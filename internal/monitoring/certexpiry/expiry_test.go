package certexpiry

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"pando/internal/monitoring/metrics"
	"pando/test/harness/must"
)

func issue(name, by string, life time.Duration) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, RawSubject: []byte(name), RawIssuer: []byte(by),
		NotBefore: time.Now(), NotAfter: time.Now().Add(life),
	}
}

func ofApp(life time.Duration) []*x509.Certificate {
	return []*x509.Certificate{issue("app", "ca", life)}
}

func expectOverdue(t *testing.T, c *Clients, hosts string) {
	t.Helper()
	got := ""
	newest := metrics.Certificate{Kind: Client, User: "app", Due: time.Now().Add(day)}
	for _, e := range Earliest(c.List(nil), []metrics.Certificate{newest}) {
		if time.Now().After(e.Due) {
			got += e.From
		}
	}
	if got != hosts {
		t.Fatalf("overdue on %q, want %q", got, hosts)
	}
}

func TestTimelyRenewalsAreNeverOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Clients
		for pod := range 100 { // each has a new address, and keeps its connection
			c.Open(ofApp(time.Hour), fmt.Sprint(pod))
			time.Sleep(40 * time.Minute)
			expectOverdue(t, &c, "")
		}
		late := ofApp(time.Hour)
		time.Sleep(57 * time.Minute)
		c.Open(late, "late")
		expectOverdue(t, &c, "late")
	})
}

func TestOtherMachinesDoNotHideAnOldCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Clients
		closed := c.Open(ofApp(365*day), "first")
		time.Sleep(360 * day)
		for host := range 2 * maxUses {
			c.Open(ofApp(365*day), fmt.Sprint(host))
		}
		if len(c.uses) != maxUses {
			t.Errorf("%d certificates are kept", len(c.uses))
		}
		expectOverdue(t, &c, "first")
		closed()
		expectOverdue(t, &c, "")
	})
}

func TestOnlyTheCAsInUseAreListed(t *testing.T) {
	root, between := issue("root", "root", 9*day), issue("ca", "root", 5*day)
	bundle := []*x509.Certificate{issue("retired", "retired", -day), issue("root", "root", day), root}
	got := Chain(Server, append(ofApp(day), between), bundle)
	if len(got) != 3 || !got[1].Expires.Equal(between.NotAfter) || !got[2].Expires.Equal(root.NotAfter) {
		t.Errorf("got %v", got)
	}
}

func TestOneWarningADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.WarnLevel)
		var w Warnings
		list := Chain(Server, ofApp(365*day), nil)
		for range 365 * 24 {
			w.Log(zap.New(core), list)
			time.Sleep(time.Hour)
		}
		if logs.Len() != 14 {
			t.Errorf("%d warnings", logs.Len())
		}
	})
}

// Vault's agent renews at up to 93 % of a lifetime.
func TestALateRenewalIsOnTime(t *testing.T) {
	for _, life := range []time.Duration{time.Hour, 32 * day, 90 * day} {
		c := ofApp(life)[0]
		if used := due(c).Sub(c.NotBefore); used <= life/100*93 || used > life/100*95 {
			t.Errorf("a certificate for %v is due after %v", life, used)
		}
	}
}

func TestAConnectionMayOutliveARenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Clients
		old := ofApp(90 * day)
		c.Open(old, "host")
		time.Sleep(89 * day)
		expectOverdue(t, &c, "")
		c.Open(old, "host") // it was not renewed after all
		expectOverdue(t, &c, "host")
	})
}

func TestCAsOfOneNameWithoutKeyIdentifiers(t *testing.T) {
	sign := func(name string, life time.Duration, key, by ed25519.PrivateKey) *x509.Certificate {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(life), IsCA: name == "ca", BasicConstraintsValid: true,
		}
		der, err := x509.CreateCertificate(rand.Reader, template, &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}}, key.Public(), by)
		must.Succeed(t, err)
		c, err := x509.ParseCertificate(der)
		must.Succeed(t, err)
		return c
	}
	key := func(n int) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%32d", n)) }
	leaf, old := sign("app", day, key(0), key(1)), sign("ca", 5*day, key(1), key(1))
	extended, unrelated := sign("ca", 365*day, key(1), key(1)), sign("ca", 365*day, key(2), key(2))
	for added, want := range map[*x509.Certificate]*x509.Certificate{extended: extended, unrelated: old} {
		got := Chain(Server, []*x509.Certificate{leaf}, []*x509.Certificate{old, added})
		if len(got) != 2 || !got[1].Expires.Equal(want.NotAfter) {
			t.Errorf("got %v, want a CA that ends at %v", got, want.NotAfter)
		}
	}
}
