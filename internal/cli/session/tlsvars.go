package session

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"pando/internal/network/endpoint"
)

// This file lets each client fall back on the TLS variables of the other client.
//
// The v2 client reads ETCDCTL_CA_FILE, and the v3 client reads ETCDCTL_CACERT. The certificate and
// its key have two spellings too. The other client's variables may be meant for another cluster or
// user, so they must not change a command that works without them:
//
//   - Their CA is trusted in addition to the system's CAs, and never beside a command's own CA.
//   - Their certificate is used only by a command without any TLS setting. Pando and etcd ask for a
//     certificate only if they demand one, so such a command could not connect as another user.
//   - They count only for endpoints with TLS, and a file that cannot be used causes only a warning.

// TLSSpelling has the names of one client's variables.
type TLSSpelling struct{ ca, cert, key string }

// The spellings of the two clients.
var (
	V2Spelling = TLSSpelling{"ETCDCTL_CA_FILE", "ETCDCTL_CERT_FILE", "ETCDCTL_KEY_FILE"}
	V3Spelling = TLSSpelling{"ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"}
)

// IsSet reports whether a variable of this spelling names a file.
func (s TLSSpelling) IsSet() bool { return os.Getenv(s.ca)+os.Getenv(s.cert)+os.Getenv(s.key) != "" }

// V3DemandsTLS reports whether ETCDCTL_INSECURE_TRANSPORT is false.
func V3DemandsTLS() bool {
	insecure, err := strconv.ParseBool(os.Getenv("ETCDCTL_INSECURE_TRANSPORT"))
	return err == nil && !insecure
}

// V3SkipsVerification reports whether ETCDCTL_INSECURE_SKIP_TLS_VERIFY is true.
func V3SkipsVerification() bool {
	skips, _ := strconv.ParseBool(os.Getenv("ETCDCTL_INSECURE_SKIP_TLS_VERIFY")) // false if it is not set
	return skips
}

// TLSCommand says what a command has from its own flags and variables.
type TLSCommand struct {
	Endpoints []string
	HasCA     bool
	HasPair   bool // a certificate, a key, or both
}

// TLSFallback is what a command takes from the other client. Its fields may be empty.
type TLSFallback struct {
	Roots             *x509.CertPool
	CertFile, KeyFile string
}

// Fallback reads the variables of this spelling for a command of the other client.
func (s TLSSpelling) Fallback(c TLSCommand, warn func(string)) (f TLSFallback) {
	if c.HasCA || len(c.Endpoints) == 0 || slices.ContainsFunc(c.Endpoints, isPlain) {
		return f
	}
	var err error
	if file := os.Getenv(s.ca); file != "" {
		f.Roots, err = endpoint.FollowExtraCAs(file)
	}
	if err != nil {
		warn(fmt.Sprintf("%s is ignored: %v", s.ca, err))
	}
	cert, key := os.Getenv(s.cert), os.Getenv(s.key)
	if c.HasPair || cert == "" || key == "" {
		return f
	}
	if _, err := tls.LoadX509KeyPair(cert, key); err != nil {
		warn(fmt.Sprintf("%s and %s are ignored: %v", s.cert, s.key, err))
		return f
	}
	f.CertFile, f.KeyFile = cert, key
	return f
}

func isPlain(url string) bool {
	scheme, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(url)), "://")
	return scheme != "https" && scheme != "unixs"
}
