package config

import (
	"crypto/tls"
	"flag"
	"net/url"
	"slices"
	"strings"
)

// TLS are the certificate flags of one port, checked against each other. The files have not been looked at.
type TLS struct {
	CertFile, KeyFile string // both or neither
	// MadeUp is for how many years a certificate is made up, if there is none; 0: never.
	MadeUp                        int
	ClientCertFile, ClientKeyFile string // of the peer port: for the connections made to other members, if not the same
	TrustedCAFile, CAFile         string
	ClientCertAuth                bool // --client-cert-auth, or --ca-file, which implies it
	Waived                        bool // --client-cert-auth=false is given; cleared by a proxy, and by a member if etcd kept the port closed

	// Of those whom the authorities vouch for, only these are let in:
	CRLFile          string   // who is not on this list
	AllowedCNs       []string // who has one of these common names, unless there are none
	AllowedHostnames []string // whose certificate is for one of these hosts, unless there are none
	AnyAddress       bool     // --peer-skip-client-san-verification

	MinVersion, MaxVersion uint16   // of crypto/tls; 0: its choice
	CipherSuites           []uint16 // of crypto/tls; empty: its choice
	// Hosts are those of the port's https URLs that others are told.
	Hosts []string
}

const skipAddresses = "peer-skip-client-san-verification"

// maxValidity is the most years for which a certificate is made up.
const maxValidity = 100

// tlsFlags defines the certificate flags of both ports. Their values are read by name, through given and value.
func (f *flags) tlsFlags(s *flag.FlagSet) {
	for _, side := range []struct{ prefix, long, who string }{{"", "client-", "clients"}, {"peer-", "peer-", "members"}} {
		s.String(side.prefix+"cert-file", "", "PEM `file` with the certificate that this server presents to "+side.who+".")
		s.String(side.prefix+"key-file", "", "PEM `file` with the private key for --"+side.prefix+"cert-file.")
		s.String(side.prefix+"trusted-ca-file", "",
			"PEM `file` with the CAs that verify the certificates of "+side.who+". The port then requires such a certificate.")
		s.Bool(side.prefix+"client-cert-auth", false,
			"Require a certificate from "+side.who+". Set it to false to require none in spite of a CA file. "+
				"Default: true with a CA file, otherwise false.")
		s.String(side.prefix+"ca-file", "",
			"PEM `file` with CAs. Deprecated: use --"+side.prefix+"trusted-ca-file together with --"+side.prefix+"client-cert-auth.")
		s.Bool(side.prefix+"auto-tls", false,
			"Generate a self-signed certificate for connections from "+side.who+". The traffic is encrypted, but not authenticated.")
		s.String(side.long+"crl-file", "", "PEM or DER `file` that lists the revoked certificates of "+side.who+".")
		s.Var(new(list), side.long+"cert-allowed-cn",
			"Accept only "+side.who+" whose certificate has one of these common `names`.")
		s.Var(new(list), side.long+"cert-allowed-hostname",
			"Accept only "+side.who+" whose certificate is valid for one of these `hosts`.")
	}
	s.String("peer-client-cert-file", "",
		"PEM `file` with the client certificate that this member presents when it connects to other members. "+
			"Default: --peer-cert-file.")
	s.String("peer-client-key-file", "", "PEM `file` with the private key for --peer-client-cert-file.")
	s.UintVar(&f.validity, "self-signed-cert-validity", 1, "`Years` for which self-signed certificates are valid.")
	s.Bool(skipAddresses, false,
		"Do not check that a peer connects from an address that its certificate lists. Pando makes this check "+
			"only in a cluster that was migrated from etcd 3.")
	s.Bool("experimental-"+skipAddresses, false, "The old name of --"+skipAddresses+".")
	f.tlsMinVersion = tls.VersionTLS12
	s.Var(&f.tlsMinVersion, "tls-min-version",
		"Lowest TLS `version` on the client and peer ports: 1.0, 1.1, 1.2 or 1.3.")
	s.Var(&f.tlsMaxVersion, "tls-max-version",
		"Highest TLS `version` on the client and peer ports. Default: the newest.")
	s.Var(&f.cipherSuites, "cipher-suites",
		"`Names` of the cipher suites to allow for TLS 1.2 and below. Default: the suites that Go considers secure.")
}

// tls fills in the certificate flags of both ports. It finds what etcd would find wrong with them; with http listeners the
// certificates are ignored with a warning, as in etcd (docs/dev/spec/server.md, section 7).
func (f *flags) tls(c *Config) (err error) {
	if err := f.checkTLSVersions(); err != nil {
		return err
	}
	if c.SelfManaged() {
		return f.enrolledTLS(c)
	}
	if len(c.certHosts) > 0 {
		f.warn("%s has no effect without --init or --join", f.from["cert-hosts"])
	}
	if c.PeerTLS, err = f.portTLS("peer-", "peer", c.ListenPeer, c.AdvertisePeer); err != nil {
		return err
	}
	// Metrics URLs with TLS have the certificates of the client port.
	metrics := slices.DeleteFunc(slices.Clone(c.ListenMetrics), func(l Listen) bool { return !l.Secure() })
	c.ClientTLS, err = f.portTLS("", "client", slices.Concat(c.ListenClient, metrics), c.AdvertiseClient)
	return err
}

func (f *flags) checkTLSVersions() error {
	switch {
	case f.tlsMaxVersion != 0 && f.tlsMaxVersion < f.tlsMinVersion:
		return contradiction("-tls-max-version[%s] is below -tls-min-version[%s]", &f.tlsMaxVersion, &f.tlsMinVersion)
	case f.tlsMinVersion == tls.VersionTLS13 && len(f.cipherSuites.ids) > 0:
		f.warn("%s is ignored: the cipher suites of TLS 1.3 cannot be chosen", f.from["cipher-suites"])
	}
	return nil
}

func (f *flags) portTLS(prefix, port string, listen []Listen, advertised []string) (TLS, error) {
	t := TLS{
		CertFile: f.value(prefix + "cert-file"), KeyFile: f.value(prefix + "key-file"),
		TrustedCAFile: f.value(prefix + "trusted-ca-file"), CAFile: f.value(prefix + "ca-file"),
		CRLFile:    f.value(port + "-crl-file"),
		AllowedCNs: SplitList(f.value(port + "-cert-allowed-cn")), AllowedHostnames: SplitList(f.value(port + "-cert-allowed-hostname")),
		MinVersion: uint16(f.tlsMinVersion), MaxVersion: uint16(f.tlsMaxVersion), CipherSuites: f.cipherSuites.ids, Hosts: httpsHosts(advertised),
	}
	if port == "peer" {
		t.ClientCertFile, t.ClientKeyFile = f.value("peer-client-cert-file"), f.value("peer-client-key-file")
		t.AnyAddress = f.value(skipAddresses) == "true" || f.value("experimental-"+skipAddresses) == "true"
	}
	t.ClientCertAuth = f.value(prefix+"client-cert-auth") == "true" || t.CAFile != ""
	t.Waived = f.given(prefix+"client-cert-auth") && !t.ClientCertAuth
	secure := slices.ContainsFunc(listen, Listen.Secure)
	if (secure || port == "peer") && (t.CertFile == "") != (t.KeyFile == "") {
		return TLS{}, refuse("KeyFile and CertFile must both be present[key: %s, cert: %s]", t.KeyFile, t.CertFile)
	}
	if (t.ClientCertFile == "") != (t.ClientKeyFile == "") {
		return TLS{}, refuse("--peer-client-cert-file and --peer-client-key-file belong together: give both or neither")
	}
	if err := f.makeUp(&t, prefix, port); err != nil {
		return TLS{}, err
	}
	if err := f.checkListeners(&t, prefix, port, listen); err != nil {
		return TLS{}, err
	}
	if err := f.checkNarrowed(&t, prefix, port); err != nil {
		return TLS{}, err
	}
	if !secure && port == "client" {
		return TLS{}, nil // nothing reads the files
	}
	return t, nil
}

// makeUp decides whether a port makes up its certificate. Members that do cannot tell each other from strangers, so that what
// depends on that is refused.
func (f *flags) makeUp(t *TLS, prefix, port string) error {
	switch {
	case f.value(prefix+"auto-tls") != "true":
		return nil
	case t.CertFile != "" || t.KeyFile != "":
		f.warn("%s is ignored: there is a --%scert-file", f.from[prefix+"auto-tls"], prefix)
		return nil
	case port == "peer" && (t.ClientCertAuth || t.TrustedCAFile != "" || t.ClientCertFile != "" || t.narrowed()):
		return refuse("with %s members present self-signed certificates, which cannot be verified: omit it and give "+
			"--peer-cert-file and --peer-key-file, or omit the other --peer- flags about certificates", f.from["peer-auto-tls"])
	}
	if f.validity < 1 || f.validity > maxValidity {
		return contradiction("-self-signed-cert-validity[%d] must be from 1 to %d years", f.validity, maxValidity)
	}
	t.MadeUp = int(f.validity)
	return nil
}

// checkListeners compares the schemes of a port's URLs with its certificate.
func (f *flags) checkListeners(t *TLS, prefix, port string, listen []Listen) error {
	pair := t.CertFile != "" || t.KeyFile != ""
	for _, l := range listen {
		switch {
		case l.Secure() && !pair && t.MadeUp == 0 && slices.Contains(f.empty, ownPrefix+variable("join")):
			return refuse("PANDO_JOIN is empty, and this member has not joined yet: set it to what `pando token` prints on a member")
		case l.Secure() && !pair && t.MadeUp == 0:
			return refuse("cannot listen on TLS for %s: KeyFile and CertFile are not presented; give --%scert-file and --%skey-file", l.URL, prefix, prefix)
		case l.Secure():
			continue
		case pair || t.MadeUp > 0:
			f.warn("The scheme of %s url %s is http while %s key/cert files are presented. Ignored %s key/cert files.", port, l.URL, port, port)
		}
		if t.ClientCertAuth {
			f.warn("%s url %s is http: no client certificate is required there.", port, l.URL)
		}
	}
	return nil
}

// CAAlone reports whether the port has a certificate and a CA, and ClientCertAuth is not set.
func (t *TLS) CAAlone() bool {
	return t.TrustedCAFile != "" && !t.ClientCertAuth && (t.CertFile != "" || t.MadeUp > 0)
}

// IgnoresCA reports whether the port has a CA, but was told to demand no certificate.
func (t *TLS) IgnoresCA() bool { return t.CAAlone() && t.Waived }

// DemandsCertificates reports whether everybody who connects to the port's https URLs needs a certificate.
func (t *TLS) DemandsCertificates() bool { return t.ClientCertAuth || (t.CAAlone() && !t.Waived) }

// ComparesAddresses reports whether etcd 3, with these flags of the peer port, compares a member's
// certificate with the address that it connects from.
func (t *TLS) ComparesAddresses() bool { return (t.ClientCertAuth || t.CAAlone()) && !t.AnyAddress }

func (t *TLS) narrowed() bool {
	return t.CRLFile != "" || len(t.AllowedCNs)+len(t.AllowedHostnames) > 0
}

// checkNarrowed refuses flags that let in some certificates only, on a port where nobody has to show one: more would be let in
// than was meant.
func (f *flags) checkNarrowed(t *TLS, prefix, port string) error {
	if t.DemandsCertificates() || !t.narrowed() {
		return nil
	}
	for _, name := range []string{port + "-crl-file", port + "-cert-allowed-cn", port + "-cert-allowed-hostname"} {
		if f.value(name) != "" {
			return refuse("%s needs --%sclient-cert-auth: without it no certificate is required", f.from[name], prefix)
		}
	}
	return nil
}

// Secure reports whether TLS is spoken there.
func (l Listen) Secure() bool {
	return strings.HasPrefix(l.URL, "https:") || strings.HasPrefix(l.URL, "unixs:")
}

// Base is what the URLs of requests begin with. To a unix socket they name any host.
func (l Listen) Base() string {
	switch {
	case l.File == "":
		return l.URL
	case l.Secure():
		return "https://localhost"
	}
	return "http://localhost"
}

func httpsHosts(urls []string) []string {
	var hosts []string
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil && u.Scheme == "https" && !slices.Contains(hosts, u.Hostname()) {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}
