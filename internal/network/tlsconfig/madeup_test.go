package tlsconfig

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestRenewsMadeUp: a certificate that was made up is replaced before it expires, while the server runs, and once.
func TestRenewsMadeUp(t *testing.T) {
	m := &MadeUp{Dir: filepath.Join(t.TempDir(), "data", "fixtures"), Hosts: []string{"127.0.0.1", "n.example", "0.0.0.0", ""}, Years: 1}
	s, logs := load(t, Options{Port: "client", MadeUp: m})
	first := served(t, s)
	if leaf := s.certificate().Leaf; leaf.VerifyHostname("127.0.0.1") != nil || leaf.VerifyHostname("n.example") != nil || len(leaf.IPAddresses) != 1 {
		t.Errorf("it names %v %v", leaf.IPAddresses, leaf.DNSNames)
	}
	if served(t, s) != first {
		t.Error("it has changed by itself")
	}

	// One that was made a year ago, but for a week.
	_, cert, key, err := m.newPair(time.Now().AddDate(-1, 0, 7))
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range map[string][]byte{m.cert(): cert, m.key(): key} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	logs.TakeAll()
	old := served(t, s) // and renews it
	if next := served(t, s); next == old || next == first {
		t.Errorf("serial numbers %s, %s, %s: not renewed", first, old, next)
	}
	served(t, s)
	if n := logs.FilterMessageSnippet("generated a self-signed certificate").Len(); n != 1 {
		t.Errorf("made up %d times: %v", n, logs.All())
	}
}

// TestCannotMakeUp: the error names the flag and the place.
func TestCannotMakeUp(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Load(Options{Port: "peer", MadeUp: &MadeUp{Dir: filepath.Join(file, "fixtures"), Years: 1}})
	if want := "cannot generate a self-signed certificate for --peer-auto-tls: mkdir " + file + ": not a directory"; err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}
