package config

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pando/config/duration"
	"pando/internal/host/datadir"
)

// CertificateDir is the directory, below the data directory, in which a self-managed member keeps
// the cluster's CA and its own certificates.
const CertificateDir = datadir.PKI

// RestoredMark is an empty file in CertificateDir. It says that the member was restored from the
// backup of a self-managed cluster, and may make a new CA.
const RestoredMark = "restored"

const (
	defaultCertLifetime = 90 * 24 * time.Hour
	minCertLifetime     = 5 * time.Second
)

// Enrollment says how a self-managed member gets into its cluster. Init and Join matter to an empty
// data directory only.
type Enrollment struct {
	Init bool   // --init: begin a new cluster
	Join string // --join: a token, which is a secret, or @FILE
	// CertLifetime is how long the certificates last that this member signs for members.
	CertLifetime time.Duration

	selfManaged bool
}

// SelfManaged reports whether this is a member of a cluster that was made with --init: it has that
// flag or --join, or its data directory was made with one of them. Such a member has certificates
// of the cluster's own CA. ClientTLS and PeerTLS name no files for it.
func (c *Config) SelfManaged() bool { return c.Enrollment.selfManaged }

func (f *flags) enrollmentFlags(s *flag.FlagSet) {
	e := &f.cfg.Enrollment
	s.BoolVar(&e.Init, "init", false,
		"Bootstrap a cluster with its own CA, TLS and authentication. Once other members have joined, replace "+
			"this flag with --join, because --init on an empty data directory bootstraps a new cluster.")
	s.StringVar(&e.Join, "join", "",
		"Join a cluster that was created with --init. Give the `token` that the command 'pando token' prints, "+
			"or @FILE to read the token from a file. Keep the flag when you restart the member.")
	e.CertLifetime = defaultCertLifetime
	s.Var((*Lifetime)(&e.CertLifetime), "cert-lifetime",
		"`Time` for which a member's certificates are valid. They are renewed after a third of this time.")
	s.Var(&f.cfg.certHosts, "cert-hosts",
		"Extra host `names` and IP addresses to put into the client port's certificate, such as the name of a "+
			"load balancer.")
}

// Lifetime is the flag.Value of a long time: milliseconds, or a number with a unit up to years.
type Lifetime time.Duration

// String implements flag.Value.
func (l *Lifetime) String() string {
	const day = 24 * time.Hour
	d := time.Duration(*l)
	if d > day && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

// Set implements flag.Value.
func (l *Lifetime) Set(text string) error {
	d, err := duration.Parse(text, time.Millisecond)
	if err != nil || d <= 0 {
		return errors.New("must be a time such as 10m, 24h or 90d")
	}
	*l = Lifetime(d)
	return nil
}

// HostName is the default name of a self-managed member.
func HostName() string {
	if name, err := os.Hostname(); err == nil && name != "" {
		return name
	}
	return defaultName
}

// notWithEnrollment are the flags that decide what --init and --join decide.
var notWithEnrollment = []string{
	"discovery", "discovery-srv",
	"cert-file", "key-file", "trusted-ca-file", "ca-file", "client-crl-file",
	"client-cert-allowed-cn", "client-cert-allowed-hostname",
	"peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "peer-ca-file", "peer-crl-file",
	"peer-cert-allowed-cn", "peer-cert-allowed-hostname", "peer-client-cert-file", "peer-client-key-file",
}

// enroll decides whether the member is self-managed, and changes the defaults if it is.
func (f *flags) enroll() error {
	e := &f.cfg.Enrollment
	switch {
	case e.Init && e.Join != "":
		return contradiction("%s and %s exclude each other: the first member has --init, all others have --join",
			f.from["init"], f.from["join"])
	case e.CertLifetime < minCertLifetime:
		return contradiction("%s must be at least %s", f.from["cert-lifetime"], minCertLifetime)
	case f.given("join") && e.Join == "": // as from an unset shell variable
		return contradiction("%s is empty; `pando token` on a member prints a token", f.from["join"])
	case e.Init || e.Join != "":
		if !f.given("name") {
			f.name = HostName()
		}
	case f.value("peer-cert-file") != "" || !(f.hasCertificateDir() || f.isOrderedToEnroll()):
		return nil
	case f.dataDir != "" && !f.given("name"): // it keeps its name when its flag is dropped
		f.name = HostName()
	}
	e.selfManaged = true
	if other := f.againstEnrollment(); other != "" {
		return contradiction("%s cannot be used with --init and --join, with which a cluster finds its members "+
			"and makes its certificates by itself", other)
	}
	if !f.listenPeer.given && !f.given("peer-bind-addr") && !f.given("peer-addr") {
		f.listenPeer.texts, f.listenPeer.given = []string{"https://0.0.0.0:2380"}, true
	}
	if !f.listenClient.given && !f.listenHTTP.given && !f.given("bind-addr") && !f.given("addr") {
		f.listenClient.texts, f.listenClient.given = []string{"https://0.0.0.0:2379"}, true
	}
	return nil
}

func (f *flags) directory() string { return cmp.Or(f.dataDir, f.name+datadir.DefaultSuffix) }

func (f *flags) hasCertificateDir() bool { return datadir.IsSelfManaged(f.directory()) }

// isOrderedToEnroll reports whether `pando recover` or `pando rejoin` stands in for --init or --join.
func (f *flags) isOrderedToEnroll() bool {
	var order struct{ SelfManaged bool }
	text, _ := os.ReadFile(filepath.Join(f.directory(), datadir.Order)) // the start reports a damaged order
	return json.Unmarshal(text, &order) == nil && order.SelfManaged && f.againstEnrollment() == ""
}

// againstEnrollment names a setting that a self-managed member cannot have, or returns "".
func (f *flags) againstEnrollment() string {
	for _, name := range notWithEnrollment {
		if f.value(name) != "" {
			return f.from[name]
		}
	}
	for _, name := range []string{"auto-tls", "peer-auto-tls"} {
		if f.value(name) == "true" {
			return f.from[name]
		}
	}
	switch {
	case f.clusterGiven():
		return f.from["initial-cluster"]
	case f.clusterState.value == "existing" && f.cfg.Enrollment.Init:
		return f.from["initial-cluster-state"]
	case !f.v3.enable: // its authentication could not be switched on
		return f.from["enable-v3"] + "=false"
	case f.proxy.value != "off":
		return f.from["proxy"]
	}
	return ""
}

// enrolledTLS is tls for a self-managed member: everybody has to show a certificate.
func (f *flags) enrolledTLS(c *Config) error {
	all := slices.Concat(c.AdvertisePeer, c.AdvertiseClient)
	for _, l := range slices.Concat(c.ListenPeer, c.ListenClient) {
		all = append(all, l.URL)
	}
	for _, text := range all {
		if !(Listen{URL: text}).Secure() {
			return contradiction("with --init and --join both ports speak TLS only: write %s in place of %s",
				strings.Replace(text, ":", "s:", 1), text)
		}
	}
	for _, name := range []string{"client-cert-auth", "peer-client-cert-auth"} {
		if f.given(name) && f.value(name) == "false" {
			f.warn("%s=false has no effect: with --init and --join everybody has to show a certificate. "+
				"docs/reference/proxy.md has a way for programs that cannot", f.from[name])
		}
	}
	t := TLS{
		ClientCertAuth: true, AnyAddress: true,
		MinVersion: uint16(f.tlsMinVersion), MaxVersion: uint16(f.tlsMaxVersion), CipherSuites: f.cipherSuites.ids,
	}
	c.ClientTLS, c.PeerTLS = t, t
	c.ClientTLS.Hosts, c.PeerTLS.Hosts = httpsHosts(c.AdvertiseClient), httpsHosts(c.AdvertisePeer)
	return nil
}

// FindDataDir returns the data directory and the name that a server would have with these values of
// its flags, the environment and its configuration file. What none of them sets is "".
func FindDataDir(dataDir, name, configFile string) (string, string, error) {
	if dataDir != "" {
		return dataDir, name, nil
	}
	var args []string
	for flagName, value := range map[string]string{"name": name, "config-file": configFile} {
		if value != "" {
			args = append(args, "--"+flagName+"="+value)
		}
	}
	f := newFlags()
	if err := f.parse(args, os.Environ()); err != nil {
		return "", "", err
	}
	if !f.given("name") {
		return f.dataDir, "", nil
	}
	return f.dataDir, f.name, nil
}
