package tlsconfig

import (
	"bytes"
	"encoding/pem"
	"slices"
	"strings"
)

// container is a kind of file that has certificates or keys in a form that is not read, and the command that converts it. IN and OUT
// stand for files.
type container struct {
	label   string // of a PEM block
	der     []byte // in the first bytes of one in DER
	is      string
	command string
}

// containers are those that people have. The first that fits counts.
var containers = []container{
	{"ENCRYPTED PRIVATE KEY", oid(0x05, 0x0d), "is encrypted, and the server cannot ask for its password", "openssl pkey -in IN -out OUT"},
	{"PKCS7", oid(0x07, 0x02), "is PKCS #7", "openssl pkcs7 -in IN -print_certs -out OUT"},
	{"CMS", nil, "is PKCS #7", "openssl pkcs7 -in IN -print_certs -out OUT"},
	{"", oid(0x07, 0x01), "is PKCS #12, with the certificate and its key", "openssl pkcs12 -in IN -nodes -out OUT"},
	{"", []byte("\xfe\xed\xfe\xed"), "is a Java key store", "keytool -importkeystore -srckeystore IN -destkeystore IN.p12 -deststoretype PKCS12 && " +
		"openssl pkcs12 -in IN.p12 -nodes -out OUT"},
	{"OPENSSH PRIVATE KEY", nil, "is in OpenSSH's format", `cp IN OUT && ssh-keygen -p -N "" -m PEM -f OUT`},
	{"CERTIFICATE REQUEST", nil, "is a certificate signing request: give the certificate that the CA issued for it", ""},
	{"NEW CERTIFICATE REQUEST", nil, "is a certificate signing request: give the certificate that the CA issued for it", ""},
	{"PUBLIC KEY", nil, "holds only a public key", ""},
}

// oid is an object identifier of PKCS (1.2.840.113549.1...) in DER.
func oid(last ...byte) []byte {
	id := append([]byte{0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01}, last...)
	return append([]byte{0x06, byte(len(id))}, id...)
}

// derHead is where the identifier of a container stands.
const derHead = 40

// foreign says what a file without any PEM block is.
func (f file) foreign(text []byte) error {
	head := text[:min(len(text), derHead)]
	for _, c := range containers {
		if c.der != nil && bytes.Contains(head, c.der) {
			return f.convert(c, "-inform DER ")
		}
	}
	return f.wrong("holds neither PEM nor DER")
}

// find returns the blocks of a kind, or says what there is instead.
func (f file) find(text []byte, what string, is func(*pem.Block) bool) ([]*pem.Block, error) {
	all, err := f.blocks(text)
	if err != nil {
		return nil, err
	}
	var found []*pem.Block
	var labels []string
	for _, b := range all {
		if is(b) {
			found = append(found, b)
		} else if !slices.Contains(labels, b.Type) {
			labels = append(labels, b.Type)
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	if slices.ContainsFunc(all, isEncrypted) {
		return nil, f.convert(containers[0], "")
	}
	for _, c := range containers {
		if slices.Contains(labels, c.label) {
			return nil, f.convert(c, "")
		}
	}
	return nil, f.wrong("holds no PEM block of %s, only %s", what, strings.Join(labels, ", "))
}

// convert is the error about a container. form is what openssl has to be told about it.
func (f file) convert(c container, form string) error {
	if c.command == "" {
		return f.wrong("%s", c.is)
	}
	in, out := shellWord(f.path), shellWord(f.path+".converted.pem")
	command := strings.NewReplacer("-in IN", form+"-in "+in, "IN.p12", shellWord(f.path+".p12"), "IN", in, "OUT", out).Replace(c.command)
	if strings.Contains(c.command, "pkcs12") {
		command = strings.ReplaceAll(command, form, "") // of which there is no other form
	}
	return f.wrong("%s: convert it with `%s`", c.is, command)
}

func isCertificate(b *pem.Block) bool { return b.Type == certificateBlock }

func isList(b *pem.Block) bool { return b.Type == listBlock }

func isKey(b *pem.Block) bool {
	return (b.Type == pkcs8Block || b.Type == "RSA PRIVATE KEY" || b.Type == "EC PRIVATE KEY") && !isEncrypted(b)
}

func isEncrypted(b *pem.Block) bool {
	return b.Type == "ENCRYPTED PRIVATE KEY" || b.Headers["DEK-Info"] != ""
}

// shellWord is a path as a shell takes it.
func shellWord(path string) string {
	if strings.ContainsAny(path, " \t\n'\"\\$&;|<>()*?[]#~`!{}") {
		return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
	}
	return path
}
