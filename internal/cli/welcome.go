package cli

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"pando/config"
	"pando/internal/cli/console"
)

// welcome is what a first start ends with: where to connect, and a command that works as it is typed on this machine. urls are
// those of the client port, as they are bound.
func welcome(cfg *config.Config, urls []string) (line, try string) {
	at, err := url.Parse(urls[0])
	for _, text := range urls {
		if u, bad := url.Parse(text); bad == nil && u.Scheme == "http" {
			at = u // needs no certificates
			break
		}
	}
	switch {
	case err != nil:
		return "ready", ""
	case cfg.SelfManaged():
		dir := " --data-dir " + console.Quote(cfg.DataDir)
		return readyLine(cfg, cfg.AdvertiseClient...), `eval "$(pando env` + dir +
			`)"; pando set /greeting hello; pando token` + dir
	case at.Scheme == "unix" && !cfg.APIs.V2Off:
		return readyLine(cfg, at.String()), "curl --unix-socket " + console.Quote(at.Host+at.Path) +
			" http://localhost/v2/keys/greeting -XPUT -d value=hello"
	case at.Scheme == "unixs", cfg.APIs.V2Off:
		return readyLine(cfg, at.String()), ""
	}
	if ip := net.ParseIP(at.Hostname()); ip.IsUnspecified() {
		at.Host = net.JoinHostPort("127.0.0.1", at.Port())
	}
	words := []string{"curl"}
	if at.Scheme == "https" {
		words = append(words, curlTLS(cfg.ClientTLS, at)...)
	}
	words = append(words, at.String()+"/v2/keys/greeting", "-XPUT", "-d", "value=hello")
	for i, w := range words {
		words[i] = console.Quote(w)
	}
	return readyLine(cfg, at.String()), strings.Join(words, " ")
}

// readyLine says where clients connect, and where the web page is. Scripts wait for its beginning.
func readyLine(cfg *config.Config, urls ...string) string {
	line := "ready: clients connect to " + strings.Join(urls, ",")
	if cfg.UI != "off" && !cfg.ProxyMode && len(urls) > 0 && strings.HasPrefix(urls[0], "http") {
		line += "; the web page is at " + urls[0] + "/ui/"
	}
	return line
}

// curlTLS returns the flags by which curl trusts the server's certificate and shows one itself, if it has to. It changes the
// host of the URL to a name that the certificate is for.
func curlTLS(t config.TLS, at *url.URL) (flags []string) {
	pair, err := tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
	if err != nil {
		return nil
	}
	if leaf := pair.Leaf; leaf.VerifyHostname(at.Hostname()) != nil {
		for _, name := range append([]string{"localhost"}, leaf.DNSNames...) {
			if leaf.VerifyHostname(name) != nil || strings.Contains(name, "*") {
				continue
			}
			if name != "localhost" {
				flags = append(flags, "--resolve", name+":"+at.Port()+":"+at.Hostname())
			}
			at.Host = net.JoinHostPort(name, at.Port())
			break
		}
	}
	flags = append(flags, authority(t, pair, at.Hostname())...)
	switch usages := pair.Leaf.ExtKeyUsage; {
	case !t.DemandsCertificates():
	case len(usages) == 0 || slices.Contains(usages, x509.ExtKeyUsageClientAuth) || slices.Contains(usages, x509.ExtKeyUsageAny):
		flags = append(flags, "--cert", t.CertFile, "--key", t.KeyFile)
	default: // the server cannot know a client's
		flags = append(flags, "--cert", "CLIENT.pem", "--key", "CLIENT-KEY.pem")
	}
	return flags
}

// authority returns the flag by which curl trusts the certificate: none if the system does, a file of the server's if one has
// the authority in it.
func authority(t config.TLS, pair tls.Certificate, host string) []string {
	others := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			others.AddCert(c)
		}
	}
	trusted := func(roots *x509.CertPool) bool {
		_, err := pair.Leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: others})
		return err == nil
	}
	if trusted(nil) {
		return nil
	}
	for _, file := range []string{t.TrustedCAFile, t.CAFile, t.CertFile} {
		roots := x509.NewCertPool()
		if pem, err := os.ReadFile(file); err == nil && roots.AppendCertsFromPEM(pem) && trusted(roots) {
			return []string{"--cacert", file}
		}
	}
	return []string{"--insecure"} // to an address of this machine
}
