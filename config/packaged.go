package config

import (
	"net/url"
	"slices"
	"strings"
)

// packagedPrefix begins the variables in which the container image and the systemd unit bring their
// defaults. These rank below everything that the user sets.
const packagedPrefix = ownPrefix + "DEFAULT_"

// takePackaged moves those variables out of values. An empty PANDO_ variable removes the default of
// its setting, as it did when the default had that name.
func (f *flags) takePackaged(values map[string]string) {
	f.inImage = values[packagedPrefix+variable("data-dir")] == imageDataDir
	for _, name := range []string{"data-dir", "listen-client-urls", "advertise-client-urls"} {
		if _, replaced := values[ownPrefix+variable(name)]; !replaced && !f.given(name) {
			f.packaged[name] = values[packagedPrefix+variable(name)]
		}
		delete(values, packagedPrefix+variable(name))
	}
}

// newlyOutranks reports whether an ETCD_ variable or the configuration file replaces a packaged
// default. Up to 1.1.0 it was the other way round.
func (f *flags) newlyOutranks(name string) bool { return f.packaged[name] != "" && f.given(name) }

// usePackaged gives a flag its packaged default, unless it has a value. It reports whether it did.
func (f *flags) usePackaged(name string) (bool, error) {
	if f.packaged[name] == "" || f.given(name) {
		return false, nil
	}
	f.from[name] = packagedPrefix + variable(name)
	if err := f.all.Set(name, f.packaged[name]); err != nil {
		return false, refuse("invalid value for %s: %v", f.from[name], err)
	}
	return true, nil
}

// dropPlainURLs lets a self-managed member start with http URLs that the image used to outrank. It
// comes before enroll.
func (f *flags) dropPlainURLs() {
	drop := func(name string, list *urlList) {
		plain := func(text string) bool { return !Listen{URL: text}.Secure() }
		if f.newlyOutranks(name) && slices.ContainsFunc(list.read("https"), plain) {
			f.warn("%s is not used: this member speaks TLS only", f.from[name])
			list.given = false
		}
	}
	if f.value("peer-cert-file") == "" && f.hasCertificateDir() {
		drop("listen-client-urls", &f.listenClient)
		drop("advertise-client-urls", &f.advertiseClient)
	}
}

// packagedURLs applies the defaults of the client port as far as they agree with the user's other
// settings. It comes after enroll: a self-managed member has defaults of its own.
func (f *flags) packagedURLs() error {
	if f.cfg.SelfManaged() || f.given("addr") || f.given("bind-addr") {
		return nil
	}
	if f.isSidecar() {
		f.info("listening for clients only on localhost, as etcd does: --listen-client-urls opens the port to other pods")
		return nil
	}
	if err := f.fitPackaged("listen-client-urls", &f.listenClient, f.listenScheme); err != nil {
		return err
	}
	return f.fitPackaged("advertise-client-urls", &f.advertiseClient, f.advertiseScheme)
}

// fitPackaged applies a default list of URLs. scheme returns the scheme for each, or "" to omit it.
func (f *flags) fitPackaged(name string, list *urlList, scheme func(*url.URL) string) error {
	before := *list
	if used, err := f.usePackaged(name); !used {
		return err
	}
	var fitting []string
	for _, text := range list.read("http") {
		u := mustParse(text)
		if u.Scheme = scheme(u); u.Scheme != "" {
			fitting = append(fitting, u.String())
		}
	}
	if list.texts = fitting; fitting == nil {
		*list = before
		delete(f.from, name)
		return nil
	}
	f.info("--%s is %s, from %s", name, Redacted(list.String()), f.from[name])
	return nil
}

// listenScheme opens no plain port where the user has asked for TLS.
func (f *flags) listenScheme(u *url.URL) string {
	samePort := func(text string) bool { return mustParse(text).Port() == u.Port() }
	switch {
	case f.listenHTTP.given && slices.ContainsFunc(f.listenHTTP.read("http"), samePort):
		return ""
	case f.scheme(false) == "https" || f.value("auto-tls") == "true":
		return strings.TrimSuffix(u.Scheme, "s") + "s"
	case f.value("client-cert-auth") == "true" || f.value("ca-file") != "":
		f.warn("not listening on %s: client certificates are required, which needs --cert-file and --key-file", u.Redacted())
		return ""
	}
	return u.Scheme
}

// advertiseScheme is that of the listener to which the URL leads.
func (f *flags) advertiseScheme(u *url.URL) string {
	listen := &f.listenClient
	if f.listenHTTP.given {
		listen = &f.listenHTTP
	}
	for _, text := range listen.read(f.scheme(false)) {
		from := mustParse(text)
		if from.Port() == "0" || leadsTo(from, &url.URL{Scheme: from.Scheme, Host: u.Host}, false) {
			return from.Scheme
		}
	}
	return ""
}
