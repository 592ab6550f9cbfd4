package ca

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/durable"
)

// Pair names a certificate and its key: the files NAME.crt and NAME.key.
type Pair string

const (
	// CAPair is the cluster's CA.
	CAPair Pair = "ca"
	// MemberPair is for the peer port. The CA's certificate follows in the file, for those who join.
	MemberPair Pair = "member"
	// ServerPair is for the client port.
	ServerPair Pair = "server"
	// RootPair is the client certificate of root, for whoever can read the directory.
	RootPair Pair = "root"
)

// Dir is the path of a directory of pairs.
type Dir string

// CertFile is the path of a pair's certificate.
func (d Dir) CertFile(p Pair) string { return filepath.Join(string(d), string(p)+".crt") }

// KeyFile is the path of a pair's key.
func (d Dir) KeyFile(p Pair) string { return filepath.Join(string(d), string(p)+".key") }

// Certificate reads a pair's certificate.
func (d Dir) Certificate(p Pair) (*x509.Certificate, error) {
	text, err := os.ReadFile(d.CertFile(p))
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s is not in PEM form", d.CertFile(p))
	}
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.CertFile(p), err)
	}
	return c, nil
}

// Authority reads the CA.
func (d Dir) Authority() (*Authority, error) {
	certificate, err := os.ReadFile(d.CertFile(CAPair))
	if err != nil {
		return nil, err
	}
	key, err := os.ReadFile(d.KeyFile(CAPair))
	if err != nil {
		return nil, err
	}
	a, err := Parse(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", d.CertFile(CAPair), d.KeyFile(CAPair), err)
	}
	return a, nil
}

// MendCA durably replaces a damaged certificate of the CA by the copy in the member's file, if that
// is whole and belongs to the CA's key. It reports whether it has done so.
func (d Dir) MendCA() bool {
	chain, _ := os.ReadFile(d.CertFile(MemberPair)) // Parse fails without it, or without the key
	key, _ := os.ReadFile(d.KeyFile(CAPair))
	_, rest := pem.Decode(chain)
	spare, err := Parse(rest, key)
	if err != nil || !signsItself(spare.Certificate) {
		return false
	}
	// A certificate of another length is one that somebody has put there.
	if c, err := d.Certificate(CAPair); err == nil && (signsItself(c) || len(c.Raw) != len(spare.Certificate.Raw)) {
		return false
	}
	return WriteFile(d.CertFile(CAPair), Encode(spare.Certificate), 0o644) == nil
}

func signsItself(c *x509.Certificate) bool { return c.CheckSignatureFrom(c) == nil }

// Create replaces the directory by one with a CA and the further files, which are given by name.
// It is durable when Create returns. A crash leaves the old directory, the new one, or none.
func (d Dir) Create(a *Authority, further map[string][]byte) error {
	staging, parent := d+datadir.StagingSuffix, filepath.Dir(string(d))
	if err := errors.Join(os.RemoveAll(string(staging)), os.MkdirAll(string(staging), 0o700)); err != nil {
		return err
	}
	err := errors.Join(WriteFile(staging.CertFile(CAPair), Encode(a.Certificate), 0o644),
		WriteFile(staging.KeyFile(CAPair), a.KeyPEM, 0o600))
	for name, text := range further {
		err = errors.Join(err, WriteFile(filepath.Join(string(staging), name), text, 0o600))
	}
	if err != nil {
		return err
	}
	if err := os.RemoveAll(string(d)); err != nil {
		return err
	}
	_ = host.FS().SyncDir(filepath.Dir(parent)) // it need not be readable if the parent was there before
	return durable.Rename(host.FS(), string(staging), string(d))
}

// Protect takes from others the right to read the keys, which a copy may have given them.
func (d Dir) Protect() error {
	for _, p := range []Pair{CAPair, MemberPair, ServerPair, RootPair} {
		if info, err := os.Stat(d.KeyFile(p)); err == nil && info.Mode().Perm()&0o077 != 0 {
			if err := os.Chmod(d.KeyFile(p), 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

// WriteFile replaces a file in one step. It is durable when WriteFile returns.
func WriteFile(name string, text []byte, mode os.FileMode) error {
	return durable.WriteFile(host.FS(), name, text, mode)
}
