package tlsconfig

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// The labels of blocks that are read.
const (
	certificateBlock = "CERTIFICATE"
	pkcs8Block       = "PRIVATE KEY"
	listBlock        = "X509 CRL"
)

// blocks reads the PEM blocks of a file, in whatever wrapping people bring them (see unwrap). Certificates, keys and revocation lists in
// DER are blocks too. None is an error that says what the file is instead. A file that is not whole has none.
func (f file) blocks(text []byte) ([]*pem.Block, error) {
	plain := unwrap(text)
	var all []*pem.Block
	for block, rest := pem.Decode(plain); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, usual(block))
	}
	switch {
	case bytes.Count(plain, beginPEM) > len(all): // such as a bundle that is being written
		return nil, f.wrong("ends within a PEM block, or has one that is malformed")
	case len(all) > 0:
		return all, nil
	case len(bytes.TrimSpace(plain)) == 0:
		return nil, f.wrong("is empty")
	}
	if all = fromDER(text); len(all) > 0 {
		return all, nil
	}
	return nil, f.foreign(text)
}

// usual is a certificate under its usual label, without what `openssl x509 -trustout` appends to it.
func usual(b *pem.Block) *pem.Block {
	switch b.Type {
	case "TRUSTED CERTIFICATE":
		var whole asn1.RawValue
		if _, err := asn1.Unmarshal(b.Bytes, &whole); err == nil {
			return &pem.Block{Type: certificateBlock, Bytes: whole.FullBytes}
		}
	case "X509 CERTIFICATE":
		return &pem.Block{Type: certificateBlock, Bytes: b.Bytes}
	}
	return b
}

var (
	beginPEM = []byte("-----BEGIN ")
	// marker is where a block begins or ends, with what may be around it that is not of the block.
	marker = regexp.MustCompile(`[\s"']*-----(BEGIN|END) ([A-Z0-9# ]+)-----[\s"']*`)
)

// unwrap gives each marker of a block the line of its own that package pem wants. Files come indented, in quotes, in a single line,
// one behind the other without a line end, with \n as two characters (JSON), in UTF-16 (PowerShell), or in base64 once more
// (Kubernetes).
func unwrap(text []byte) []byte {
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // it replaces what is invalid
	if !bytes.Contains(text, beginPEM) {
		inner, err := base64.StdEncoding.DecodeString(string(bytes.Join(bytes.Fields(text), nil)))
		if err != nil || !bytes.Contains(inner, beginPEM) {
			return text
		}
		text = inner
	}
	text = bytes.ReplaceAll(text, []byte(`\n`), []byte("\n"))
	return marker.ReplaceAll(text, []byte("\n-----$1 $2-----\n"))
}

// fromDER makes blocks of what is in DER: certificates, revocation lists, or one key.
func fromDER(text []byte) []*pem.Block {
	if certs, err := x509.ParseCertificates(text); err == nil && len(certs) > 0 {
		var all []*pem.Block
		for _, c := range certs {
			all = append(all, &pem.Block{Type: certificateBlock, Bytes: c.Raw})
		}
		return all
	}
	if _, err := x509.ParsePKCS8PrivateKey(text); err == nil {
		return []*pem.Block{{Type: pkcs8Block, Bytes: text}}
	}
	if _, err := x509.ParsePKCS1PrivateKey(text); err == nil {
		return []*pem.Block{{Type: "RSA PRIVATE KEY", Bytes: text}}
	}
	if _, err := x509.ParseECPrivateKey(text); err == nil {
		return []*pem.Block{{Type: "EC PRIVATE KEY", Bytes: text}}
	}
	return listsFromDER(text)
}

// listsFromDER splits revocation lists that `cat` has joined. It returns nil if one of them is damaged.
func listsFromDER(text []byte) (all []*pem.Block) {
	const sequence = "\x30" // the first byte of a list
	for bytes.HasPrefix(text, []byte(sequence)) {
		var list asn1.RawValue
		rest, err := asn1.Unmarshal(text, &list)
		if err != nil {
			return nil
		}
		if _, err := parseList(list.FullBytes); err != nil {
			return nil
		}
		all = append(all, &pem.Block{Type: listBlock, Bytes: list.FullBytes})
		text = bytes.TrimLeft(rest, " \r\n")
	}
	return all
}
