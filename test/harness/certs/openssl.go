package certs

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"pando/test/harness/need"
)

// Odd is a certificate that package x509 would not make, or not take, and that people have. openssl makes it.
type Odd struct {
	Name   string // common name
	By     *Made  // who signs it; nil: itself
	Digest string // of the signature: sha1, md5; default sha256
	Bits   int    // of an RSA key; default: the key is ECDSA
	Serial string // default 1
	// Extensions in openssl's words, one a line. Without any it has subjectKeyIdentifier, so that it is of version 3.
	Extensions string
}

// Made is an Odd in its files.
type Made struct {
	Cert, Key string // PEM files
	DER       []byte
	Signer    crypto.Signer // its key; nil if package x509 does not take it
}

// OpenSSL runs openssl in a directory. Without that program it skips the test.
func OpenSSL(t testing.TB, dir string, args ...string) {
	t.Helper()
	need.Test(t, need.OpenSSL())
	cmd := exec.Command("openssl", args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("openssl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// Make makes an odd certificate in a directory of its own.
func Make(t testing.TB, o Odd) *Made {
	t.Helper()
	dir := t.TempDir()
	key := []string{"-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"}
	if o.Bits != 0 {
		key = []string{"-newkey", "rsa:" + strconv.Itoa(o.Bits)}
	}
	digest, serial, extensions := "sha256", "1", "subjectKeyIdentifier=hash"
	if o.Digest != "" {
		digest = o.Digest
	}
	if o.Serial != "" {
		serial = o.Serial
	}
	if o.Extensions != "" {
		extensions = o.Extensions
	}
	Write(t, filepath.Join(dir, "ext"), []byte(extensions+"\n"))
	OpenSSL(t, dir, append([]string{"req", "-new", "-nodes", "-keyout", "key.pem", "-out", "csr", "-subj", "/CN=" + o.Name}, key...)...)
	signer := []string{"-signkey", "key.pem"}
	if o.By != nil {
		signer = []string{"-CA", o.By.Cert, "-CAkey", o.By.Key}
	}
	OpenSSL(t, dir, append([]string{"x509", "-req", "-in", "csr", "-days", "30", "-" + digest, "-set_serial", serial, "-extfile", "ext",
		"-out", "cert.pem"}, signer...)...)
	m := &Made{Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem")}
	m.DER = decode(t, m.Cert)
	if signer, err := x509.ParsePKCS8PrivateKey(decode(t, m.Key)); err == nil {
		m.Signer = signer.(crypto.Signer)
	}
	return m
}

// Shown is the certificate as somebody shows it who sends others along, whatever package x509 thinks of it.
func (m *Made) Shown(others ...*Made) *tls.Certificate {
	c := &tls.Certificate{Certificate: [][]byte{m.DER}, PrivateKey: m.Signer}
	for _, o := range others {
		c.Certificate = append(c.Certificate, o.DER)
	}
	return c
}

func decode(t testing.TB, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(text)
	if block == nil {
		t.Fatalf("%s holds no PEM", path)
	}
	return block.Bytes
}
