package ports

import (
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"pando/config"
	"pando/internal/cluster/porttls"
	"pando/internal/network/netaddr"
)

// Hosts are the names and addresses under which a member may be reached.
func Hosts(cfg *config.Config) []string {
	listen := slices.Concat(cfg.ListenPeer, cfg.ListenClient, cfg.ListenMetrics)
	hosts := slices.Concat(cfg.PeerTLS.Hosts, porttls.Names(cfg.ClientTLS, listen))
	if slices.ContainsFunc(listen, func(l config.Listen) bool { return isEverywhere(l.Address) }) {
		hosts = append(hosts, interfaceAddresses()...)
	}
	return hosts
}

func isEverywhere(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return net.ParseIP(host).IsUnspecified()
}

// interfaceAddresses are those at which other machines may reach this one.
func interfaceAddresses() (all []string) {
	machine, _ := netaddr.Read() // if they cannot be listed, the advertised ones have to do
	for _, a := range machine {
		all = append(all, a.Host())
	}
	return all
}

// ClientURLs are the URLs at which HTTP is served to clients, as they are bound.
func (p *Ports) ClientURLs() (urls []string) {
	for _, l := range p.clients.listeners {
		if !l.onlyRPC {
			urls = append(urls, l.url())
		}
	}
	return urls
}

// Advertised returns the advertised client URLs, with the port that the system has chosen in place
// of port 0. A URL takes that of a listener with its scheme, if possible at its own address.
func (p *Ports) Advertised() []string {
	all := slices.Clone(p.cfg.AdvertiseClient)
	for i, text := range all {
		open, ok := strings.CutSuffix(text, ":0")
		if !ok {
			continue
		}
		scheme, _, _ := strings.Cut(text, "//")
		for _, bound := range slices.Backward(p.ClientURLs()) {
			port := bound[strings.LastIndexByte(bound, ':'):]
			if bound == open+port {
				all[i] = bound
				break
			}
			if strings.HasPrefix(bound, scheme) {
				all[i] = open + port
			}
		}
	}
	return all
}

// LocalEndpoint is the client URL for programs on this machine. It is the advertised one where that
// surely leads here, because it works elsewhere too.
func (p *Ports) LocalEndpoint(advertised []string) string {
	cfg, bound := p.cfg, p.clients.listeners
	i := slices.IndexFunc(bound, func(l listener) bool { return !l.onlyRPC && l.Addr().Network() != "unix" })
	if i < 0 {
		file, _ := filepath.Abs(bound[0].Addr().String())
		return "unixs://" + file
	}
	address := bound[i].Addr().String()
	host, port, _ := net.SplitHostPort(address)
	if !isEverywhere(address) {
		if slices.Contains(Hosts(cfg), host) {
			return bound[i].url()
		}
		j := slices.IndexFunc(cfg.ListenClient, func(l config.Listen) bool { return !l.OnlyRPC && l.File == "" })
		name, _, _ := net.SplitHostPort(cfg.ListenClient[j].Address) // which is what the certificate has
		return "https://" + net.JoinHostPort(name, port)
	}
	for _, text := range advertised {
		if u, err := url.Parse(text); err == nil && u.Port() == port && slices.Contains(interfaceAddresses(), u.Hostname()) {
			return text
		}
	}
	return "https://127.0.0.1:" + port
}
