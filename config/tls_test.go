package config

import (
	"crypto/tls"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// TestTLS: which flags make which settings of a port (docs/dev/spec/server.md, sections 2 and 7).
func TestTLS(t *testing.T) {
	https := []string{
		"--listen-client-urls", "https://127.0.0.1:1,http://127.0.0.1:2", "--advertise-client-urls", "https://c.example:1,http://c.example:2",
		"--listen-peer-urls", "https://127.0.0.1:3", "--initial-advertise-peer-urls", "https://p.example:3",
		"--initial-cluster", "default=https://p.example:3",
		"--cert-file", "c", "--key-file", "k", "--peer-cert-file", "pc", "--peer-key-file", "pk",
	}
	client := TLS{CertFile: "c", KeyFile: "k", MinVersion: tls.VersionTLS12, Hosts: []string{"c.example"}}
	peer := TLS{CertFile: "pc", KeyFile: "pk", MinVersion: tls.VersionTLS12, Hosts: []string{"p.example"}}
	for name, c := range map[string]struct {
		args   []string
		change func(client, peer *TLS)
	}{
		"pairs":       {nil, func(_, _ *TLS) {}},
		"authorities": {[]string{"--trusted-ca-file", "a", "--peer-trusted-ca-file", "pa"}, func(c, p *TLS) { c.TrustedCAFile, p.TrustedCAFile = "a", "pa" }},
		"demanded":    {[]string{"--client-cert-auth", "--peer-client-cert-auth"}, func(c, p *TLS) { c.ClientCertAuth, p.ClientCertAuth = true, true }},
		"old flags": {[]string{"--ca-file", "a", "--peer-ca-file", "pa"}, func(c, p *TLS) {
			c.CAFile, p.CAFile, c.ClientCertAuth, p.ClientCertAuth = "a", "pa", true, true
		}},
		"version":           {[]string{"--tls-min-version", "1.0"}, func(c, p *TLS) { c.MinVersion, p.MinVersion = tls.VersionTLS10, tls.VersionTLS10 }},
		"version, etcd 3.5": {[]string{"--tls-min-version", "TLS1.3"}, func(c, p *TLS) { c.MinVersion, p.MinVersion = tls.VersionTLS13, tls.VersionTLS13 }},
		"suites": {[]string{"--cipher-suites", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"}, func(c, p *TLS) {
			c.CipherSuites = []uint16{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384}
			p.CipherSuites = c.CipherSuites
		}},
		"highest version":       {[]string{"--tls-max-version", "TLS1.2"}, func(c, p *TLS) { c.MaxVersion, p.MaxVersion = tls.VersionTLS12, tls.VersionTLS12 }},
		"made up, beside files": {[]string{"--auto-tls", "--peer-auto-tls"}, func(_, _ *TLS) {}},
		"of its own for other members": {[]string{"--peer-client-cert-file", "oc", "--peer-client-key-file", "ok"},
			func(_, p *TLS) { p.ClientCertFile, p.ClientKeyFile = "oc", "ok" }},
		"some only": {[]string{"--client-cert-auth", "--client-crl-file", "l", "--client-cert-allowed-cn", "a, b", "--client-cert-allowed-hostname", "h"},
			func(c, _ *TLS) {
				c.ClientCertAuth, c.CRLFile, c.AllowedCNs, c.AllowedHostnames = true, "l", []string{"a", "b"}, []string{"h"}
			}},
		"some only, by a CA alone": {[]string{"--trusted-ca-file", "a", "--client-cert-allowed-cn", "a"},
			func(c, _ *TLS) { c.TrustedCAFile, c.AllowedCNs = "a", []string{"a"} }},
		"some members only": {[]string{"--peer-client-cert-auth", "--peer-crl-file", "l", "--peer-cert-allowed-cn", "a", "--peer-cert-allowed-hostname", "h,i,"},
			func(_, p *TLS) {
				p.ClientCertAuth, p.CRLFile, p.AllowedCNs, p.AllowedHostnames = true, "l", []string{"a"}, []string{"h", "i"}
			}},
		"all, said with empty flags": {[]string{"--client-crl-file=", "--peer-cert-allowed-cn=", "--peer-cert-allowed-hostname", "", "--tls-max-version="},
			func(_, _ *TLS) {}},
	} {
		t.Run(name, func(t *testing.T) {
			got := must(t, nil, append(append([]string{}, https...), c.args...)...)
			wantClient, wantPeer := client, peer
			c.change(&wantClient, &wantPeer)
			if !reflect.DeepEqual(got.ClientTLS, wantClient) {
				t.Errorf("client port: %+v, want %+v", got.ClientTLS, wantClient)
			}
			if !reflect.DeepEqual(got.PeerTLS, wantPeer) {
				t.Errorf("peer port: %+v, want %+v", got.PeerTLS, wantPeer)
			}
			if got.ListenClient[0].Secure() == got.ListenClient[1].Secure() {
				t.Errorf("listens on %v", got.ListenClient)
			}
		})
	}
}

// TestAddressesOf04 are https as soon as there is a certificate for the port.
func TestAddressesOf04(t *testing.T) {
	got := must(t, nil, "-addr", "127.0.0.1:4001", "-cert-file", "c", "-key-file", "k", "-peer-addr", "127.0.0.1:7001")
	if got.AdvertiseClient[0] != "https://127.0.0.1:4001" || got.ListenClient[0].URL != "https://[::]:4001" || got.AdvertisePeer[0] != "http://127.0.0.1:7001" {
		t.Errorf("%v %v %v", got.AdvertiseClient, got.ListenClient, got.AdvertisePeer)
	}
}

// TestMadeUp: certificates that are made up, and for how long.
func TestMadeUp(t *testing.T) {
	https := []string{"--listen-client-urls", "https://127.0.0.1:1", "--advertise-client-urls", "https://127.0.0.1:1",
		"--listen-peer-urls", "https://127.0.0.1:3", "--initial-advertise-peer-urls", "https://127.0.0.1:3", "--initial-cluster", "default=https://127.0.0.1:3"}
	both := append(https, "--auto-tls", "--peer-auto-tls=true")
	for _, c := range []struct {
		more  []string
		years int
		says  string
	}{
		{nil, 1, ""},
		{[]string{"--self-signed-cert-validity", "5"}, 5, ""},
		{[]string{"--client-cert-auth", "--trusted-ca-file", "a"}, 1, ""},
		{[]string{"--self-signed-cert-validity", "0"}, 0, "-self-signed-cert-validity[0] must be from 1 to 100 years"},
		{[]string{"--peer-client-cert-auth"}, 0, "with --peer-auto-tls members present self-signed certificates"},
		{[]string{"--peer-trusted-ca-file", "a"}, 0, "with --peer-auto-tls"},
		{[]string{"--peer-crl-file", "a"}, 0, "with --peer-auto-tls"},
	} {
		got, err := parse(append(both[:len(both):len(both)], c.more...), nil)
		if c.says != "" {
			ended(t, err, 1, c.says)
			continue
		}
		if err != nil || got.ClientTLS.MadeUp != c.years || got.PeerTLS.MadeUp != c.years {
			t.Errorf("%v: %v, %+v", c.more, err, got)
		}
	}
	if _, err := parse(append(https, "--auto-tls"), nil); err == nil {
		t.Error("--auto-tls counts for the peer port, too")
	}
}

// TestTLSVersions: a version as other programs write it.
func TestTLSVersions(t *testing.T) {
	for want, texts := range map[tlsVersion][]string{
		tls.VersionTLS10: {"1.0", "TLSv1", "TLS1.0", "tls1_0", "VersionTLS10"},
		tls.VersionTLS11: {"1.1", "TLSv1.1", "TLS 1.1", "tls11"},
		tls.VersionTLS12: {"1.2", "TLS1.2", "TLSv1.2", "tls1_2", "VersionTLS12", "tls-1.2"},
		tls.VersionTLS13: {"1.3", "TLS1.3", "TLSV1.3", "v1.3"},
	} {
		for _, text := range texts {
			for _, name := range []string{"tls-min-version", "tls-max-version"} {
				f := newFlags()
				f.tlsMinVersion = 0
				if err := f.all.Set(name, text); err != nil || f.tlsMinVersion+f.tlsMaxVersion != want {
					t.Errorf("%s %s: %v, %v", name, text, f.tlsMinVersion+f.tlsMaxVersion, err)
				}
			}
		}
	}
	for _, text := range []string{"1.4", "2", "SSLv3", "1.2.3", "12.0", "x"} {
		if err := newFlags().all.Set("tls-min-version", text); err == nil {
			t.Errorf("%s is taken", text)
		}
	}
	_, err := parse([]string{"--tls-min-version", "1.3", "--tls-max-version", "1.2"}, nil)
	ended(t, err, 1, "-tls-max-version[1.2] is below -tls-min-version[1.3]")
}

// TestCipherSuites: lists as etcd, Go, openssl and web pages have them.
func TestCipherSuites(t *testing.T) {
	const first, second = tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256
	for _, text := range []string{
		"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
		"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305,",
		"ECDHE-RSA-AES128-GCM-SHA256:ECDHE-RSA-CHACHA20-POLY1305",
		"ecdhe-rsa-aes128-gcm-sha256 tls_ecdhe_rsa_with_chacha20_poly1305_sha256",
		"TLS-ECDHE-RSA-WITH-AES-128-GCM-SHA256,,ECDHE-RSA-CHACHA20-POLY1305,ECDHE-RSA-AES128-GCM-SHA256",
		"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256\n\tTLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256\n",
	} {
		var s suites
		if err := s.Set(text); err != nil || !slices.Equal(s.ids, []uint16{first, second}) {
			t.Errorf("%q: %x, %v", text, s.ids, err)
		}
	}
	for _, text := range []string{"DHE-RSA-AES128-SHA", "HIGH", "!aNULL", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256;x"} {
		err := new(suites).Set(text)
		if err == nil || !strings.Contains(err.Error(), text) || !strings.Contains(err.Error(), "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384") {
			t.Errorf("%q: %v", text, err)
		}
	}
	for openssl, iana := range opensslSuites {
		if _, ok := suite(iana); !ok {
			t.Errorf("%s is %s, which Go does not have", openssl, iana)
		}
	}
}
