package config

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// tlsVersion is a flag.Value: a version of TLS as 1.2, and as etcd 3.5 (TLS1.2), openssl (TLSv1.2, tls1_2) and Kubernetes
// (VersionTLS12) write it. 0 is none.
type tlsVersion uint16

func (v *tlsVersion) String() string {
	if *v == 0 {
		return ""
	}
	return fmt.Sprintf("1.%d", *v-tls.VersionTLS10)
}

// Set implements flag.Value.
func (v *tlsVersion) Set(text string) error {
	if text == "" {
		return nil // etcd 3.5: its default
	}
	word := strings.NewReplacer(" ", "", "_", "", ".", "", "-", "").Replace(strings.ToLower(text))
	for _, prefix := range []string{"version", "tls", "v"} {
		word = strings.TrimPrefix(word, prefix)
	}
	i := slices.Index([]string{"10", "11", "12", "13"}, word)
	if word == "1" {
		i = 0 // TLSv1
	}
	if i < 0 {
		return errors.New("must be one of 1.0, 1.1, 1.2, 1.3")
	}
	*v = tls.VersionTLS10 + tlsVersion(i)
	return nil
}

// suites is the flag.Value of --cipher-suites: names as IANA, Go or openssl have them, separated as in a list, or by colons or blanks
// as openssl does.
type suites struct {
	text string
	ids  []uint16
}

func (s *suites) String() string { return s.text }

// Set implements flag.Value.
func (s *suites) Set(text string) error {
	var ids []uint16
	for _, name := range SplitList(strings.NewReplacer(":", ",", " ", ",", "\t", ",").Replace(text)) {
		id, ok := suite(name)
		if !ok {
			return fmt.Errorf("there is no cipher suite %q here: omit it, or use some of %s", name, strings.Join(secureSuites(), ", "))
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	*s = suites{text: text, ids: ids}
	return nil
}

// suite finds a cipher suite by any of its names.
func suite(name string) (id uint16, ok bool) {
	name = strings.ToUpper(name)
	name = cmp.Or(opensslSuites[name], name)
	name = strings.ReplaceAll(name, "-", "_")
	for _, c := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if name == c.Name || name+"_SHA256" == c.Name && strings.HasSuffix(name, "_POLY1305") { // Go's own old name
			return c.ID, true
		}
	}
	return 0, false
}

// secureSuites are the names to choose from.
func secureSuites() []string {
	var names []string
	for _, c := range tls.CipherSuites() {
		if slices.Contains(c.SupportedVersions, tls.VersionTLS12) {
			names = append(names, c.Name)
		}
	}
	return names
}

// opensslSuites are openssl's names of the suites that Go has (openssl ciphers -V -stdname).
var opensslSuites = map[string]string{
	"ECDHE-ECDSA-AES128-GCM-SHA256": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
	"ECDHE-ECDSA-AES256-GCM-SHA384": "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
	"ECDHE-ECDSA-CHACHA20-POLY1305": "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
	"ECDHE-ECDSA-AES128-SHA256":     "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
	"ECDHE-ECDSA-AES128-SHA":        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
	"ECDHE-ECDSA-AES256-SHA":        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
	"ECDHE-RSA-AES128-GCM-SHA256":   "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"ECDHE-RSA-AES256-GCM-SHA384":   "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	"ECDHE-RSA-CHACHA20-POLY1305":   "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
	"ECDHE-RSA-AES128-SHA256":       "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
	"ECDHE-RSA-AES128-SHA":          "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
	"ECDHE-RSA-AES256-SHA":          "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
	"ECDHE-RSA-DES-CBC3-SHA":        "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
	"ECDHE-RSA-RC4-SHA":             "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
	"ECDHE-ECDSA-RC4-SHA":           "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
	"AES128-GCM-SHA256":             "TLS_RSA_WITH_AES_128_GCM_SHA256",
	"AES256-GCM-SHA384":             "TLS_RSA_WITH_AES_256_GCM_SHA384",
	"AES128-SHA256":                 "TLS_RSA_WITH_AES_128_CBC_SHA256",
	"AES128-SHA":                    "TLS_RSA_WITH_AES_128_CBC_SHA",
	"AES256-SHA":                    "TLS_RSA_WITH_AES_256_CBC_SHA",
	"DES-CBC3-SHA":                  "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
	"RC4-SHA":                       "TLS_RSA_WITH_RC4_128_SHA",
}
