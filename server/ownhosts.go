package server

import (
	"net"
	"net/url"
	"path/filepath"
	"slices"

	"pando/config"
	"pando/internal/host/netaddr"
)

// ownHosts are the names and addresses under which a member may be reached.
func ownHosts(cfg *config.Config) []string {
	listen := slices.Concat(cfg.ListenPeer, cfg.ListenClient, cfg.ListenMetrics)
	hosts := slices.Concat(cfg.PeerTLS.Hosts, namesOf(cfg.ClientTLS, listen))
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

// ownPorts implements enroll.Ports.
type ownPorts struct {
	cfg     *config.Config
	clients listeners
	certs   certificates
}

// ReloadCertificates has both ports read their files.
func (p ownPorts) ReloadCertificates() {
	p.certs.clients.Reload()
	p.certs.peers.Reload()
}

// LocalEndpoint is the client URL for programs on this machine. It is the advertised one where that
// surely leads here, because it works elsewhere too.
func (p ownPorts) LocalEndpoint(advertised []string) string {
	cfg, bound := p.cfg, p.clients
	i := slices.IndexFunc(bound, func(l listener) bool { return !l.onlyRPC && l.Addr().Network() != "unix" })
	if i < 0 {
		file, _ := filepath.Abs(bound[0].Addr().String())
		return "unixs://" + file
	}
	address := bound[i].Addr().String()
	host, port, _ := net.SplitHostPort(address)
	if !isEverywhere(address) {
		if slices.Contains(ownHosts(cfg), host) {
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
