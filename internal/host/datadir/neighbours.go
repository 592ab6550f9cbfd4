package datadir

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// DefaultSuffix follows a member's name in the name of its default data directory.
const DefaultSuffix = ".etcd"

func certificateIn(dir string) string { return filepath.Join(dir, PKI, "member.crt") }

// IsSelfManaged reports whether a directory was made with --init or --join.
func IsSelfManaged(dir string) bool {
	_, err := os.Stat(certificateIn(dir))
	return err == nil
}

// Neighbours returns the other default directories next to dir that may have a member.
func Neighbours(dir string) []string {
	return membersNextTo(dir, func(other string) bool { return strings.HasSuffix(other, DefaultSuffix) })
}

// MovedAside returns the directories that may have a member's earlier data: those such as DIR.old, and
// those in DIR/.keep, where the manual's recipes put it.
func MovedAside(dir string) []string {
	beside := membersNextTo(dir, func(other string) bool { return strings.HasPrefix(other, dir+".") })
	return append(beside, membersIn(filepath.Join(dir, Keep), func(string) bool { return true })...)
}

func membersNextTo(dir string, named func(path string) bool) []string {
	return membersIn(filepath.Dir(dir), func(other string) bool { return other != dir && named(other) })
}

func membersIn(parent string, named func(path string) bool) (found []string) {
	entries, _ := os.ReadDir(parent) // a directory that cannot be read shows no members
	for _, e := range entries {
		other := filepath.Join(parent, e.Name())
		if !named(other) {
			continue
		}
		if _, err := os.Stat(InMember(other)); err == nil || os.IsPermission(err) || IsSelfManaged(other) {
			found = append(found, other)
		}
	}
	return found
}

// OfRenamedHost returns the directory that a self-managed member had under an earlier name of its
// host. It returns "" if dir, which has today's name, is in use, or if the answer is not clear.
func OfRenamedHost(dir string) string {
	if entries, err := os.ReadDir(dir); len(entries) > 0 || os.IsPermission(err) {
		return ""
	}
	former := slices.DeleteFunc(Neighbours(dir), func(other string) bool { return !IsSelfManaged(other) })
	if len(former) != 1 || !namedAfterHost(former[0]) {
		return ""
	}
	return former[0]
}

// namedAfterHost tells such a directory from one of --name. A member's certificate has every name
// that its host has had.
func namedAfterHost(dir string) bool {
	text, _ := os.ReadFile(certificateIn(dir))
	block, _ := pem.Decode(text)
	if block == nil {
		return false
	}
	c, err := x509.ParseCertificate(block.Bytes)
	name := strings.ToLower(strings.TrimSuffix(filepath.Base(dir), DefaultSuffix))
	return err == nil && slices.Contains(c.DNSNames, name)
}
