package tls

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// cfsslFile returns the path of a file that testdata/cfssl/make.sh has made.
func cfsslFile(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("testdata", "cfssl", name))
	must.Succeed(t, err)
	return path
}

// opensslCA has OpenSSL make a CA with the key that has signed cfssl's lists.
func opensslCA(t *testing.T, subject string) *certs.Made {
	t.Helper()
	dir := t.TempDir()
	ca := &certs.Made{Cert: filepath.Join(dir, "ca.pem"), Key: cfsslFile(t, "ca-key.pem")}
	certs.OpenSSL(t, dir, "req", "-x509", "-key", ca.Key, "-subj", subject, "-out", ca.Cert)
	return ca
}

// opensslList has OpenSSL revoke the serial number 42, in the name of a subject.
func opensslList(t *testing.T, subject string) string {
	t.Helper()
	dir, ca := t.TempDir(), opensslCA(t, subject)
	certs.Write(t, dir+"/conf", []byte("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n"))
	certs.Write(t, dir+"/index", []byte("R\t400101000000Z\t200101000000Z\t2A\tunknown\t/CN=revoked\n"))
	certs.OpenSSL(t, dir, "ca", "-gencrl", "-config", "conf", "-cert", ca.Cert, "-keyfile", ca.Key, "-crldays", "1", "-out", "list")
	return dir + "/list"
}

// A list revokes its CA's certificates however it spells the CA's name, and those of no other CA.
func TestListsOfOtherPrograms(t *testing.T) {
	t.Parallel()
	const long = "/DC=org/CN=pando CA/OU=web/OU=db/O=Example/C=DE/emailAddress=ca@example.org"
	for _, c := range []struct{ name, subject, otherSubject, list string }{
		{"cfssl changes the type of string", "/CN=pando CA", "/CN=other CA", cfsslFile(t, "short.der")},
		{"cfssl reorders and drops parts", long, strings.Replace(long, "O=Example", "O=Other", 1), cfsslFile(t, "long.der")},
		{"cfssl without a common name", "/O=Example", "/O=Other", cfsslFile(t, "nameless.der")},
		{"OpenSSL keeps the name", long, "/CN=pando CA", opensslList(t, long)},
		{"OpenSSL tells domains apart", "/DC=prod/CN=CA", "/DC=test/CN=CA", opensslList(t, "/DC=prod/CN=CA")},
		{"OpenSSL without the e-mail address", "/DC=org/CN=CA/emailAddress=ca@example.org", "/CN=other", opensslList(t, "/DC=org/CN=CA")},
		{"OpenSSL with other case and spaces", "/CN=pando CA", "/O=pando CA", opensslList(t, "/CN=Pando  ca")},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			own, ca, other := certs.NewAuthority(t, "own"), opensslCA(t, c.subject), opensslCA(t, c.otherSubject)
			pair, bundle := own.Sign(t, certs.Leaf{Name: "server"}), filepath.Join(t.TempDir(), "bundle")
			certs.Write(t, bundle, slices.Concat(must.Read(t, own.File), must.Read(t, ca.Cert), must.Read(t, other.Cert)))
			o := server.Options{Client: server.FreeAddr(t), Peer: server.FreeAddr(t), TLS: trusting(own, pair), PeerTLS: true}
			o.Args = slices.Concat(
				pair.Flags("--trusted-ca-file", bundle, "--client-cert-auth", "--client-crl-file", c.list),
				pair.PeerFlags("--peer-trusted-ca-file", bundle, "--peer-client-cert-auth", "--peer-crl-file", c.list))
			s := server.Start(t, o)
			for _, holder := range []struct {
				certs.Odd
				want string
			}{
				{certs.Odd{Name: "revoked", By: ca, Serial: "42"}, "alert"},
				{certs.Odd{Name: "another serial number", By: ca, Serial: "43"}, "200"},
				{certs.Odd{Name: "another CA", By: other, Serial: "42"}, "200"},
			} {
				shown := certs.Pair{TLS: *certs.Make(t, holder.Odd).Shown()}
				for port, address := range map[string]string{"client": o.Client, "peer": o.Peer} {
					if got := outcome(t, "https://"+address+"/version", trusting(own, shown)); got != holder.want {
						t.Errorf("%s, at the %s port: %s, want %s", holder.Name, port, got, holder.want)
					}
				}
			}
			if strings.Contains(s.Log(), "was not issued by a CA") {
				t.Error("the log says that the list is from another CA")
			}
		})
	}
}
