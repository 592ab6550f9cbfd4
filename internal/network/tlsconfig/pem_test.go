package tlsconfig

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unicode/utf16"

	"pando/test/harness/certs"
)

// in reads a file that a test has.
func in(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// utf16LE is a text as PowerShell's > writes it.
func utf16LE(text []byte) []byte {
	all := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(string(text))) {
		all = append(all, byte(u), byte(u>>8))
	}
	return all
}

// wrappings are what happens to PEM files on their way to a server.
var wrappings = map[string]func([]byte) []byte{
	"as it is":          func(b []byte) []byte { return b },
	"Windows line ends": func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n")) },
	"old Mac line ends": func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte("\r")) },
	"no line end":       bytes.TrimSpace,
	"byte order mark":   func(b []byte) []byte { return append([]byte("\ufeff"), b...) },
	"UTF-16":            utf16LE,
	"text around": func(b []byte) []byte {
		return slices.Concat([]byte("Certificate:\n    Data:\n\n"), b, []byte("\nthat was it\n"))
	},
	"bag attributes": func(b []byte) []byte {
		return append([]byte("Bag Attributes\n    localKeyID: 01 \nsubject=CN = a\n"), b...)
	},
	"indented, as in YAML": func(b []byte) []byte {
		return append([]byte("    "), bytes.ReplaceAll(b, []byte("\n"), []byte("\n    "))...)
	},
	"one line, as of echo":  func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\n"), []byte(" ")) },
	"a JSON string":         func(b []byte) []byte { text, _ := json.Marshal(string(b)); return text },
	"base64, as Kubernetes": func(b []byte) []byte { return []byte(base64.StdEncoding.EncodeToString(b)) },
	"DER":                   func(b []byte) []byte { block, _ := pem.Decode(b); return block.Bytes },
}

// TestWrappings: certificates, keys, bundles and revocation lists are read in each of them.
func TestWrappings(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "n"})
	crl := ca.Revoke(t, pair)
	for name, wrap := range wrappings {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			wrapped := func(from string) string {
				path := filepath.Join(dir, filepath.Base(from))
				certs.Write(t, path, wrap(in(t, from)))
				return path
			}
			s, _ := load(t, Options{Port: "client", CertFile: wrapped(pair.Cert), KeyFile: wrapped(pair.Key), TrustedCAFile: wrapped(ca.File), CRLFile: wrapped(crl)})
			if got := served(t, s); got != pair.TLS.Leaf.SerialNumber.String() {
				t.Errorf("serves %s", got)
			}
			if s.authorities() == nil || !s.authorities().Equal(ca.Pool()) || len(*s.revoked.get()) != 1 {
				t.Error("other authorities or another revocation list")
			}
		})
	}
}

// TestKeyForms: the forms of a key that openssl writes, and files with more than one thing in them.
func TestKeyForms(t *testing.T) {
	root := certs.Make(t, certs.Odd{Name: "root", Extensions: isCA})
	for name, bits := range map[string]int{"RSA": 2048, "ECDSA": 0} {
		pair := certs.Make(t, certs.Odd{Name: "n", Bits: bits, By: root, Extensions: forBoth})
		dir := t.TempDir()
		certs.OpenSSL(t, dir, "pkey", "-in", pair.Key, "-traditional", "-out", "traditional.pem")
		certs.OpenSSL(t, dir, "pkey", "-in", pair.Key, "-traditional", "-outform", "DER", "-out", "traditional.der")
		certs.OpenSSL(t, dir, "x509", "-in", pair.Cert, "-trustout", "-addtrust", "serverAuth", "-out", "trusted.pem")
		both, chain, glued := filepath.Join(dir, "both"), filepath.Join(dir, "chain"), filepath.Join(dir, "glued")
		certs.Write(t, both, slices.Concat(in(t, pair.Key), in(t, pair.Cert)))
		certs.Write(t, chain, slices.Concat(in(t, root.Cert), in(t, pair.Cert)))
		certs.Write(t, glued, slices.Concat(bytes.TrimSpace(in(t, pair.Cert)), in(t, root.Cert)))
		for _, c := range []struct{ cert, key string }{
			{pair.Cert, pair.Key},
			{pair.Cert, filepath.Join(dir, "traditional.pem")},
			{pair.Cert, filepath.Join(dir, "traditional.der")},
			{filepath.Join(dir, "trusted.pem"), pair.Key},
			{both, both}, {chain, pair.Key}, {glued, pair.Key},
		} {
			s, _ := load(t, Options{Port: "client", CertFile: c.cert, KeyFile: c.key})
			shown := s.pair.get()
			if !bytes.Equal(shown.Certificate[0], pair.DER) {
				t.Errorf("%s, %s: another certificate is shown first", name, c.cert)
			}
			if more := len(shown.Certificate) > 1; more != (c.cert == chain || c.cert == glued) {
				t.Errorf("%s, %s: %d certificates", name, c.cert, len(shown.Certificate))
			}
		}
	}
}

// TestConversions: for a file in another form, the command in the error makes one that is read.
func TestConversions(t *testing.T) {
	pair := certs.Make(t, certs.Odd{Name: "n", Bits: 2048})
	dir := filepath.Join(t.TempDir(), "it's here")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	openssl := func(args ...string) { certs.OpenSSL(t, dir, args...) }
	openssl("pkey", "-in", pair.Key, "-aes256", "-passout", "pass:secret", "-out", "locked")
	openssl("pkey", "-in", pair.Key, "-traditional", "-aes256", "-passout", "pass:secret", "-out", "locked-traditional")
	openssl("pkcs8", "-topk8", "-in", pair.Key, "-passout", "pass:secret", "-outform", "DER", "-out", "locked-der")
	openssl("crl2pkcs7", "-nocrl", "-certfile", pair.Cert, "-out", "p7b")
	openssl("crl2pkcs7", "-nocrl", "-certfile", pair.Cert, "-outform", "DER", "-out", "p7b-der")
	openssl("pkcs12", "-export", "-in", pair.Cert, "-inkey", pair.Key, "-passout", "pass:secret", "-out", "p12")
	for name, isOfKey := range map[string]bool{
		"locked": true, "locked-traditional": true, "locked-der": true, "p7b": false, "p7b-der": false, "p12": false,
	} {
		path := filepath.Join(dir, name)
		o := Options{Port: "client", CertFile: path, KeyFile: pair.Key}
		if isOfKey {
			o.CertFile, o.KeyFile = pair.Cert, path
		}
		_, err := Load(o)
		command := regexp.MustCompile("convert it with `(.*)`$").FindStringSubmatch(errorText(err))
		if command == nil {
			t.Errorf("%s: no command in %v", name, err)
			continue
		}
		cmd := exec.Command("sh", "-c", command[1])
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // without a terminal, openssl reads the password here
		cmd.Stdin = strings.NewReader("secret\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %s: %v\n%s", name, command[1], err, out)
			continue
		}
		converted := path + ".converted.pem"
		if isOfKey {
			o.KeyFile = converted
		} else {
			o.CertFile = converted
		}
		if _, err := Load(o); err != nil {
			t.Errorf("%s, converted: %v", name, err)
		}
	}
}

// TestWrongFiles: what is no certificate and no key is called by its name.
func TestWrongFiles(t *testing.T) {
	pair := certs.Make(t, certs.Odd{Name: "n"})
	negative := certs.Make(t, certs.Odd{Name: "n", Serial: "-3"})
	tiny := certs.Make(t, certs.Odd{Name: "n", Bits: 768})
	dir := t.TempDir()
	certs.OpenSSL(t, dir, "pkey", "-in", pair.Key, "-pubout", "-out", "public")
	certs.OpenSSL(t, dir, "req", "-new", "-key", pair.Key, "-subj", "/CN=n", "-out", "request")
	certs.Write(t, filepath.Join(dir, "keystore"), []byte("\xfe\xed\xfe\xed\x00\x00\x00\x02"))
	certs.Write(t, filepath.Join(dir, "text"), []byte("see the wiki"))
	for _, c := range []struct{ cert, key, says string }{
		{filepath.Join(dir, "request"), pair.Key, "is a certificate signing request"},
		{pair.Cert, filepath.Join(dir, "public"), "holds only a public key"},
		{filepath.Join(dir, "keystore"), pair.Key, "is a Java key store: convert it with `keytool -importkeystore -srckeystore "},
		{filepath.Join(dir, "text"), pair.Key, "holds neither PEM nor DER"},
		{pair.Key, pair.Key, "holds no PEM block of a certificate, only PRIVATE KEY"},
		{tiny.Cert, tiny.Key, "cannot be used: crypto/rsa: 768-bit keys are insecure"},
		{negative.Cert, negative.Key, "certificate 1 of 1: x509: negative serial number, which is not valid"},
	} {
		if _, err := Load(Options{Port: "client", CertFile: c.cert, KeyFile: c.key}); !strings.Contains(errorText(err), c.says) {
			t.Errorf("%v, want %q", err, c.says)
		}
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// FuzzBlocks: no file makes reading it fail in another way than with an error.
func FuzzBlocks(f *testing.F) {
	for _, text := range []string{"", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "\xff\xfe-", "\xfe\xff", "LS0tLS1CRUdJTiA="} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		all, err := file{"cert-file", "f"}.blocks(text)
		if (err == nil) != (len(all) > 0) {
			t.Errorf("%d blocks, %v", len(all), err)
		}
	})
}
