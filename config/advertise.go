package config

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"pando/internal/network/netaddr"
)

// advertiseClients decides what clients are told to connect to. A proxy tells them nothing.
func (f *flags) advertiseClients(c *Config, listen, advertise urlSet) error {
	if f.proxy.value != "off" {
		c.AdvertiseClient = advertise.urls
		return nil
	}
	urls := advertised(listen, advertise)
	if urls == nil && f.cfg.SelfManaged() {
		return contradiction("with --init or --join, --advertise-client-urls is required when --listen-client-urls has port 0")
	}
	if urls == nil {
		urls = listen.urls // the ports are filled in when they are bound
	}
	c.clientPatterns, c.AdvertiseClient = urls, f.reachable(urls, "clients", "--advertise-client-urls")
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
		case netaddr.IsLoopback(u.Hostname()):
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

// AdvertisePatterns returns the advertised URLs before this machine's address took the place of
// 0.0.0.0 and [::]. peersGiven says that a setting names the peer URLs to advertise.
func (c *Config) AdvertisePatterns() (clients, peers []string, peersGiven bool) {
	return c.clientPatterns, c.peerPatterns, !c.defaultPeerURLs
}

// reachable puts this machine's own address in the place of 0.0.0.0 and [::], to which nobody can
// connect from elsewhere. It says so, unless the member is self-managed and chooses again later.
func (f *flags) reachable(urls []string, who, flagName string) []string {
	var replaced []string
	for _, text := range urls {
		if u := mustParse(text); netaddr.IsWildcard(u.Hostname()) && !isFile(u) {
			replaced = append(replaced, u.Redacted())
		}
	}
	if replaced == nil {
		return slices.Compact(slices.Sorted(slices.Values(urls)))
	}
	host, device := ownAddress()
	if !f.cfg.SelfManaged() {
		shown := netaddr.Fill(replaced, host)
		for i, text := range shown {
			shown[i] = strings.TrimSuffix(text, ":0") // the system has yet to choose that port
		}
		f.warn("%s are told to connect to %s, the address of %s, because the URL names every interface; %s sets another",
			who, strings.Join(shown, ","), device, flagName)
	}
	return netaddr.Fill(urls, host)
}

// ownAddress is the address under which others probably reach this machine, and the name of its
// interface.
func ownAddress() (host, device string) {
	machine, err := netaddr.Read()
	if err != nil {
		return "127.0.0.1", "the loopback interface (the others cannot be listed: " + err.Error() + "; a systemd unit has to allow AF_NETLINK)"
	}
	if a, ok := machine.Best(); ok {
		return a.Host(), a.Device
	}
	return "127.0.0.1", "the loopback interface (there is no other)"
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
	case netaddr.IsWildcard(a) || strings.EqualFold(a, b) || netaddr.IsLoopback(a) && netaddr.IsLoopback(b):
		return true
	}
	return listening && !netaddr.IsLoopback(a) && net.ParseIP(b) == nil
}
