package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
)

// maxCertHosts leaves room in the certificate for the member's own names and addresses.
const maxCertHosts = 50

// CertHosts returns the further names and addresses for the client port's certificate.
func (c *Config) CertHosts() []string { return c.certHosts }

// hostList is the flag.Value of --cert-hosts. It takes the host out of a URL, and may be repeated.
type hostList []string

func (l *hostList) String() string { return strings.Join(*l, ",") }

func (l *hostList) Set(text string) error {
	name := regexp.MustCompile(`^(\*\.)?([\w-]{1,63}\.)*[\w-]{1,63}\.?$`)
	for word := range strings.FieldsSeq(strings.Join(SplitList(text), " ")) {
		host := bareHost(word)
		ip, err := netip.ParseAddr(host)
		isName := name.MatchString(host) && strings.Trim(host, "0123456789.") != ""
		if ip.IsUnspecified() || err != nil && !isName {
			return fmt.Errorf("%q is neither a name such as lb.example nor an address such as 10.0.0.100", word)
		}
		*l = append(*l, host)
	}
	if len(*l) > maxCertHosts {
		return fmt.Errorf("it takes up to %d hosts", maxCertHosts)
	}
	return nil
}

// bareHost removes a scheme and a port.
func bareHost(text string) string {
	if _, err := netip.ParseAddr(text); err == nil {
		return text
	}
	for _, prefix := range []string{"", "//"} {
		if u, err := url.Parse(prefix + text); err == nil && u.Host != "" && len(u.Path) <= 1 {
			return u.Hostname()
		}
	}
	return text
}
