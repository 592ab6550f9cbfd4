package tlsconfig

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"slices"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/must"
)

func issuedBy(ca string, serial int64) *x509.Certificate {
	return &x509.Certificate{Issuer: pkix.Name{CommonName: ca}, SerialNumber: big.NewInt(serial)}
}

func TestRevocationListOfVersion1(t *testing.T) {
	dir, ca := t.TempDir(), certs.Make(t, certs.Odd{Name: "ca"})
	certs.Write(t, dir+"/conf", []byte("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n"))
	certs.Write(t, dir+"/index", []byte("R\t400101000000Z\t200101000000Z\t2A\tunknown\t/CN=ann\n"))
	certs.OpenSSL(t, dir, "ca", "-gencrl", "-config", "conf", "-cert", ca.Cert, "-keyfile", ca.Key, "-crldays", "1", "-out", "pem")
	certs.OpenSSL(t, dir, "crl", "-in", "pem", "-outform", "DER", "-out", "der")
	for _, name := range []string{"pem", "der"} {
		text, err := os.ReadFile(dir + "/" + name)
		if err != nil {
			t.Fatal(err)
		}
		all, lists, err := parseRevoked(file{"client-crl-file", name}, text)
		if err != nil || lists[0].Issuer.CommonName != "ca" || !all.has(issuedBy("ca", 42)) {
			t.Errorf("%s: %v, %v", name, all, err)
		}
	}
}

// No list of a file is silently left out.
func TestJoinedRevocationLists(t *testing.T) {
	var inPEM, inDER [][]byte
	var gone []*x509.Certificate
	for _, name := range []string{"one", "two"} {
		ca := certs.NewAuthority(t, name)
		pair := ca.Sign(t, certs.Leaf{Name: "ann"})
		text := must.Read(t, ca.Revoke(t, pair))
		block, _ := pem.Decode(text)
		inPEM, inDER, gone = append(inPEM, text), append(inDER, block.Bytes), append(gone, pair.TLS.Leaf)
	}
	for name, c := range map[string]struct {
		text   []byte
		usable bool
	}{
		"PEM":                {slices.Concat(inPEM...), true},
		"DER":                {slices.Concat(inDER...), true},
		"DER with line ends": {slices.Concat(inDER[0], []byte("\r\n"), inDER[1], []byte("\n")), true},
		"DER that is cut":    {slices.Concat(inDER[0], inDER[1][:50]), false},
		"DER, then PEM":      {slices.Concat(inDER[0], inPEM[1]), false},
		"PEM, then DER":      {slices.Concat(inPEM[0], inDER[1]), false},
	} {
		all, _, err := parseRevoked(file{"client-crl-file", name}, c.text)
		if (err == nil) != c.usable {
			t.Errorf("%s: the error is %v", name, err)
		}
		if err == nil && !(all.has(gone[0]) && all.has(gone[1])) {
			t.Errorf("%s: only %v is revoked", name, *all)
		}
	}
}
