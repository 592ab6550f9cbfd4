package ca

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

const day = 24 * time.Hour

var began = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newDir(t *testing.T) Dir {
	d := Dir(filepath.Join(t.TempDir(), "data", "pki"))
	if err := d.Create(must(New()), nil); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestWhatIsRenewedWhen(t *testing.T) {
	d, own := newDir(t), Own{Name: "a", Hosts: []string{"10.0.0.1", "A.example.", "0.0.0.0", "bücher", "fe80::1%eth0"}, Lifetime: 90 * day}
	both := []Pair{MemberPair, ServerPair}
	var key []byte
	for _, step := range []struct {
		what   string
		after  time.Duration
		change func()
		want   []Pair
	}{
		{"the first start", 0, func() {}, OwnPairs},
		{"before a third", 29 * day, func() { key = must(os.ReadFile(d.KeyFile(MemberPair))) }, nil},
		{"after a third", 31 * day, func() {}, both},
		{"another address", 31 * day, func() { own.Hosts = []string{"10.0.0.2"} }, both},
		{"a shorter lifetime", 31 * day, func() { own.Lifetime = 30 * day }, both},
		{"a damaged key", 31 * day, func() { _ = os.WriteFile(d.KeyFile(ServerPair), []byte("x"), 0o600) }, []Pair{ServerPair}},
		{"years later", 1000 * day, func() {}, OwnPairs},
		{"the clock is set back", 40 * day, func() {}, OwnPairs},
		{"the clock is not set yet", -55 * year, func() {}, nil},
		{"nothing", 40 * day, func() {}, nil},
	} {
		step.change()
		if got, err := d.Renew(own, began.Add(step.after)); err != nil || !slices.Equal(got, step.want) {
			t.Errorf("%s: renewed %v, not %v: %v", step.what, got, step.want, err)
		}
	}
	if hosts := hostsOf(must(d.Certificate(MemberPair))); !slices.Equal(hosts, []string{"a.example", "10.0.0.2", "10.0.0.1", "fe80::1"}) {
		t.Errorf("the hosts are %v", hosts)
	}
	if !bytes.Equal(key, must(os.ReadFile(d.KeyFile(MemberPair)))) {
		t.Error("the key has changed")
	}
}

func TestNoCertificateOutlivesTheCA(t *testing.T) {
	d, own := newDir(t), Own{Name: "a", Lifetime: 90 * day}
	end := must(d.Certificate(CAPair)).NotAfter
	must(d.Renew(own, end.Add(-day)))
	if again := must(d.Renew(own, end.Add(-time.Hour))); again != nil || !must(d.Certificate(MemberPair)).NotAfter.Equal(end) {
		t.Errorf("renewed %v", again)
	}
}

func TestOnlyACASigns(t *testing.T) {
	d := newDir(t)
	must(d.Renew(Own{Name: "a", Lifetime: day}, began))
	if _, err := Parse(must(os.ReadFile(d.CertFile(RootPair))), must(os.ReadFile(d.KeyFile(RootPair)))); err == nil {
		t.Error("a client's certificate was taken for a CA")
	}
}
