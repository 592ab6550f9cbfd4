package config

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"go.etcd.io/etcd/pkg/v3/netutil"
)

// advertiseClients decides what clients are told to connect to. A proxy tells them nothing.
func (f *flags) advertiseClients(c *Config, listen, advertise urlSet) error {
	if f.proxy.value != "off" {
		c.AdvertiseClient = advertise.urls
		return nil
	}
	urls := advertised(listen, advertise)
	if urls == nil {
		return contradiction("--advertise-client-urls is required when --listen-client-urls leaves the choice of the port to the system")
	}
	c.AdvertiseClient = f.reachable(urls, "clients", "--advertise-client-urls")
	return nil
}

// advertised are the URLs that were given to be advertised. Without them they are those that are listened on, of which those of
// the loopback interface count only where there are no others, and unix sockets only where there is nothing else. They are nil if
// no port is known.
func advertised(listen, advertise urlSet) []string {
	if advertise.given || !listen.given {
		return advertise.urls
	}
	var everywhere, here, files []string
	for _, text := range listen.urls {
		switch u := mustParse(text); {
		case isFile(u):
			files = append(files, text)
		case u.Port() == "0":
		case isLoopback(u.Hostname()):
			here = append(here, text)
		default:
			everywhere = append(everywhere, text)
		}
	}
	switch {
	case everywhere != nil:
		return everywhere
	case here != nil:
		return here
	}
	return files
}

// reachable puts this machine's own address in the place of 0.0.0.0 and [::], to which nobody can connect from elsewhere, and
// says so.
func (f *flags) reachable(urls []string, who, flagName string) []string {
	var all, said []string
	host, device := "", ""
	for _, text := range urls {
		u := mustParse(text)
		if isEveryInterface(u.Hostname()) && !isFile(u) {
			if host == "" {
				host, device = ownAddress()
			}
			u.Host = net.JoinHostPort(host, u.Port())
			if own := u.Redacted(); !slices.Contains(said, own) {
				said = append(said, own)
			}
		}
		all = append(all, u.String())
	}
	if said != nil {
		note := f.warn
		if f.enrollment.selfManaged { // for which it is the default
			note = f.info
		}
		note("%s are told to connect to %s, the address of %s, because the URL names every interface; %s sets another",
			who, strings.Join(said, ","), device, flagName)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func isEveryInterface(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// ownAddress is the address under which others probably reach this machine, and the name of its interface: that of the default
// route, as in etcd 3, or else the first that leads anywhere, or else the loopback interface's.
func ownAddress() (host, device string) {
	route, _ := netutil.GetDefaultHost() // without a default route it is ""
	host, device = "127.0.0.1", "the loopback interface (there is no other)"
	interfaces, err := net.Interfaces()
	if err != nil {
		return host, "the loopback interface (the others cannot be listed: " + err.Error() + "; a systemd unit has to allow AF_NETLINK)"
	}
	for _, i := range slices.Backward(interfaces) {
		addresses, _ := i.Addrs()
		for _, a := range slices.Backward(addresses) {
			n, ok := a.(*net.IPNet)
			if !ok || i.Flags&net.FlagUp == 0 || !n.IP.IsGlobalUnicast() {
				continue
			}
			if n.IP.String() == route {
				return route, i.Name
			}
			host, device = n.IP.String(), i.Name
		}
	}
	return host, device
}

// leadTo reports whether what is advertised, or else listened on, is what --initial-cluster lists for this member, so that the
// list can say how the others reach it.
func leadTo(listen, advertise urlSet, listed []string) bool {
	from := listen.urls
	if advertise.given {
		from = advertise.urls
		if len(from) != len(listed) {
			return false
		}
	}
	return !slices.ContainsFunc(listed, func(text string) bool {
		to := mustParse(text)
		return !slices.ContainsFunc(from, func(text string) bool { return leadsTo(mustParse(text), to, !advertise.given) })
	})
}

// leadsTo compares one URL. A name may stand for an address that is listened on; who resolves it finds out.
func leadsTo(from, to *url.URL, listening bool) bool {
	a, b := from.Hostname(), to.Hostname()
	switch {
	case from.Scheme != to.Scheme || from.Port() != to.Port():
		return false
	case isEveryInterface(a) || strings.EqualFold(a, b) || isLoopback(a) && isLoopback(b):
		return true
	}
	return listening && !isLoopback(a) && net.ParseIP(b) == nil
}
