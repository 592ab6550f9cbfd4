package access

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"pando/store"
)

func TestGuessesAreBounded(t *testing.T) {
	var g guesses
	now := time.Now()
	allowed := func(tries int, from func(i int) string) (n int) {
		for i := range tries {
			if g.allow(from(i), now) {
				n++
			}
		}
		return n
	}
	one := func(int) string { return "10.0.0.1" }
	if n := allowed(100, one); n != guessBurst {
		t.Errorf("%d from one address", n)
	}
	if n := allowed(100, func(i int) string { return fmt.Sprintf("fd00::%x", i) }); n != guessBurst {
		t.Errorf("%d from one network of IPv6", n)
	}
	now = now.Add(3 * time.Second)
	if n := allowed(100, one); n != 3 {
		t.Errorf("%d after three seconds", n)
	}
	n := allowed(2*maxGuessers, func(i int) string { return fmt.Sprintf("10.1.%d.%d", i/256, i%256) })
	if n > maxGuessers+guessBurst || len(g.byFrom) > maxGuessers+1 {
		t.Errorf("%d from a crowd, of which %d are remembered", n, len(g.byFrom))
	}
	now = now.Add(time.Minute)
	if !g.allow("10.2.0.1", now) || len(g.byFrom) != 1 {
		t.Errorf("%d are remembered after the crowd has left", len(g.byFrom))
	}
}

// storeOnly is a Member that is always up to date.
type storeOnly struct {
	Member
	*store.Store
}

func (s storeOnly) View() *store.View { return s.Store.View() }

func TestWhomACertificateNamesInJSON(t *testing.T) {
	current := func(_ *store.View, _, generation string) bool { return generation == "new" }
	managed := New(Options{Member: storeOnly{Store: store.New(store.Options{})}, Vouches: current})
	for _, c := range []struct {
		guard                           *Guard
		generation, header, value, want string
	}{
		{managed, "new", "Accept", "*/*", "ann"},
		{managed, "new", "Origin", "https://a:2379", "ann"},
		{managed, "new", "Origin", "https://elsewhere", ""},
		{managed, "new", "Origin", "null", ""},
		{managed, "new", "Forwarded", "for=b", ""},
		{managed, "old", "Accept", "*/*", ""},
		{New(Options{}), "new", "Accept", "*/*", ""},
	} {
		r := httptest.NewRequest("POST", "https://a:2379/v3/kv/put", nil)
		r.Header.Set(c.header, c.value)
		leaf := &x509.Certificate{Subject: pkix.Name{CommonName: "ann", SerialNumber: c.generation}}
		r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{leaf}}}
		if got := c.guard.UserOfJSON(r); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
