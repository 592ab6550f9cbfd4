package tls

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// old are clients by what they offer, and what they get from a server as it is and from one with --tls-min-version 1.0: a version of
// HTTP, or nothing. All but the last one offer HTTP/2.
var old = []struct {
	name, usual, lowered string
	config               *tls.Config
	http1                bool
}{
	{"TLS 1.3", "HTTP/2.0", "HTTP/2.0", &tls.Config{}, false},
	{"TLS 1.2", "HTTP/2.0", "HTTP/2.0", &tls.Config{MaxVersion: tls.VersionTLS12}, false},
	{"TLS 1.2, ChaCha20 alone", "HTTP/2.0", "HTTP/2.0",
		&tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256}}, false},
	{"TLS 1.2, CBC alone", "HTTP/1.1", "HTTP/1.1",
		&tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA}}, false},
	{"TLS 1.2, a suite of HTTP/2 for another kind of key", "HTTP/1.1", "HTTP/1.1",
		&tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA}}, false},
	{"TLS 1.2, RSA key exchange", "", "HTTP/1.1",
		&tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_GCM_SHA256}}, false},
	{"TLS 1.1", "", "HTTP/1.1", &tls.Config{MaxVersion: tls.VersionTLS11}, false},
	{"TLS 1.0, RSA key exchange", "", "HTTP/1.1",
		&tls.Config{MaxVersion: tls.VersionTLS10, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_256_CBC_SHA}}, false},
	{"TLS 1.0, 3DES", "", "HTTP/1.1",
		&tls.Config{MaxVersion: tls.VersionTLS10, CipherSuites: []uint16{tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA}}, true},
}

// TestOldClients: who may not speak HTTP/2 gets HTTP/1.1, and --tls-min-version 1.0 lets in whoever has nothing newer.
func TestOldClients(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("curl", "openssl"))
	t.Parallel()
	root := certs.Make(t, certs.Odd{Name: "root", Bits: 2048, Extensions: "basicConstraints=critical,CA:TRUE"})
	pair := certs.Make(t, certs.Odd{Name: "old", Bits: 2048, By: root, Extensions: "subjectAltName=IP:127.0.0.1"})
	for _, lowered := range []bool{false, true} {
		flags := []string{"--cert-file", pair.Cert, "--key-file", pair.Key}
		if lowered {
			flags = append(flags, "--tls-min-version", "1.0")
		}
		s := server.Start(t, server.Options{Client: server.FreeAddr(t), TLS: &tls.Config{InsecureSkipVerify: true}, Args: flags})
		for _, c := range old {
			want := c.usual
			if lowered {
				want = c.lowered
			}
			config := c.config.Clone()
			config.MinVersion, config.InsecureSkipVerify = tls.VersionTLS10, true
			got := ""
			resp, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: !c.http1, DisableKeepAlives: true}}).Get(s.Endpoint + "/version")
			if err == nil {
				got = resp.Proto
				resp.Body.Close()
			}
			if got != want {
				t.Errorf("%s, lowered %v: %q, want %q (%v)", c.name, lowered, got, want, err)
			}
		}
		oldTools(t, s.Endpoint, root.Cert, lowered)
	}
}

// oldTools asks with curl and openssl as they speak to old servers.
func oldTools(t *testing.T, endpoint, ca string, lowered bool) {
	for _, c := range []struct {
		version, ciphers string
		always           bool
	}{
		{"1.0", "AES128-SHA@SECLEVEL=0", false},
		{"1.1", "ECDHE-RSA-AES256-SHA@SECLEVEL=0", false},
		{"1.2", "AES256-GCM-SHA384", false},
		{"1.2", "ECDHE-RSA-AES128-SHA", true},
	} {
		args := strings.Fields("-sS -w %{http_version} --tlsv1.0 --tls-max " + c.version + " --ciphers " + c.ciphers + " --cacert " + ca)
		out, err := exec.Command("curl", append(args, endpoint+"/version")...).CombinedOutput()
		if ok := err == nil && strings.HasSuffix(string(out), "}1.1"); ok != (c.always || lowered) {
			t.Errorf("curl, TLS %s with %s, lowered %v: %v %s", c.version, c.ciphers, lowered, err, out)
		}
	}
	cmd := exec.Command("openssl", "s_client", "-quiet", "-tls1", "-alpn", "h2,http/1.1", "-cipher", "ALL@SECLEVEL=0", "-connect", strings.TrimPrefix(endpoint, "https://"))
	cmd.Stdin = strings.NewReader("GET /version HTTP/1.0\r\n\r\n")
	out, _ := cmd.CombinedOutput() // whose exit code says nothing
	if ok := strings.Contains(string(out), "etcdserver"); ok != lowered {
		t.Errorf("openssl, lowered %v: %s", lowered, out)
	}
}

// TestSuitesWithoutHTTP2: a server whose own suites HTTP/2 does not allow.
func TestSuitesWithoutHTTP2(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	const suite = tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA
	config := trusting(a.ca)
	config.MaxVersion = tls.VersionTLS12
	s := server.Start(t, server.Options{TLS: config, Client: server.FreeAddr(t),
		Args: a.server.Flags("--cipher-suites", tls.CipherSuiteName(suite))})
	for version, want := range map[uint16]string{tls.VersionTLS12: "HTTP/1.1", tls.VersionTLS13: "HTTP/2.0"} {
		config := config.Clone()
		config.MaxVersion = version
		resp, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}}).Get(s.Endpoint + "/version")
		if err != nil || resp.Proto != want {
			t.Errorf("%s: %v, %v, want %s", tls.VersionName(version), resp, err, want)
		}
	}
}

// TestRefusedClients: the log says why a client was turned away, where it came from and what to do; once, however often it comes.
func TestRefusedClients(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), TLS: trusting(a.ca, a.good),
		Args: a.server.Flags("--trusted-ca-file", a.ca.File, "--client-cert-auth")})
	mistrustful := trusting(a.other, a.good)
	old := trusting(a.ca, a.good)
	old.MinVersion, old.MaxVersion = tls.VersionTLS10, tls.VersionTLS11
	for hint, config := range map[string]*tls.Config{
		"it has to present a certificate, because of this server's --trusted-ca-file or":             trusting(a.ca),
		`its certificate is signed by \"CN=other\", which is not in this member's --trusted-ca-file`: trusting(a.ca, a.stranger),
		"the extended key usage of its certificate has to have clientAuth":                           trusting(a.ca, a.serverish),
		"the two have no TLS version in common":                                                      old,
		"it does not accept this server's certificate":                                               mistrustful,
	} {
		for range 20 {
			if resp, err := client(config).Get(s.Endpoint + "/version"); err == nil {
				resp.Body.Close()
				t.Fatalf("let in who should hear: %s", hint)
			}
		}
		s.AwaitLog(t, hint, `"address": "127.0.0.1:`)
		if n := strings.Count(s.Log(), hint); n != 1 {
			t.Errorf("%q was logged %d times", hint, n)
		}
	}
	if warnings := strings.Count(s.Log(), " WARN "); warnings > 10 {
		t.Error(fmt.Sprint(warnings, " warnings:\n", s.Log()))
	}
}
