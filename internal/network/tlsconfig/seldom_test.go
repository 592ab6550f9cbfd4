package tlsconfig

import (
	"crypto/tls"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"pando/test/harness/certs"
)

// TestLooksSeldom: within a second nobody looks, and settled files are not read.
func TestLooksSeldom(t *testing.T) { synctest.Test(t, looksSeldom) }

func looksSeldom(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	files := ca.Sign(t, certs.Leaf{})
	past := time.Now().Add(-time.Hour)
	for _, path := range []string{files.Cert, files.Key} {
		if err := os.Chtimes(path, past, past); err != nil {
			t.Fatal(err)
		}
	}
	s, _ := load(t, Options{Port: "client", CertFile: files.Cert, KeyFile: files.Key})
	reads := 0
	parse := s.pair.parse
	s.pair.parse = func(contents [][]byte) (*tls.Certificate, error) { reads++; return parse(contents) }
	first := served(t, s)
	if reads != 0 {
		t.Errorf("files that did not change were read %d times", reads)
	}
	second := ca.Sign(t, certs.Leaf{})
	certs.Copy(t, files.Cert, second.Cert)
	certs.Copy(t, files.Key, second.Key)
	if c, err := s.Server().GetConfigForClient(new(tls.ClientHelloInfo)); err != nil || c.Certificates[0].Leaf.SerialNumber.String() != first {
		t.Errorf("the files were looked at twice within a second, or %v", err)
	}
}
