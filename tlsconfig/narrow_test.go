package tlsconfig

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"os"
	"testing"

	"pando/test/harness/certs"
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
