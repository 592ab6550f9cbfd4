package server

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"pando/config"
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
	addresses, _ := net.InterfaceAddrs() // if they cannot be listed, the advertised ones have to do
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			all = append(all, n.IP.String())
		}
	}
	return all
}

// localEndpoint is the client URL for programs on this machine. It is the advertised one where that
// surely leads here, because it works elsewhere too.
func localEndpoint(cfg *config.Config, bound listeners) string {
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
	for _, text := range cfg.AdvertiseClient {
		if u, err := url.Parse(text); err == nil && u.Port() == port && slices.Contains(interfaceAddresses(), u.Hostname()) {
			return text
		}
	}
	return "https://127.0.0.1:" + port
}

// followAddress gives the cluster this member's peer URLs if those that it has lead here no more, as
// when DHCP or a container's runtime has chosen another address. The member dials the others, so it
// reaches the leader meanwhile.
func (s *server) followAddress() {
	if s.addressKnown || !s.Healthy() {
		return
	}
	self, _ := s.View().Member(s.MemberID())
	advertised := s.cfg.AdvertisePeer
	if s.addressKnown = slices.ContainsFunc(self.PeerURLs, s.mayLeadHere); s.addressKnown {
		return
	}
	err := s.changeMembership(s.life, memberChange{Method: http.MethodPut, ID: self.ID, PeerURLs: advertised})
	urls := []zap.Field{zap.Strings("from", self.PeerURLs), zap.Strings("to", advertised)}
	s.addressKnown = err == nil || errors.Is(err, errPeerURLExists)
	if err == nil {
		s.log.Info("this member has moved, and the cluster has its new peer URLs", urls...)
	} else if s.life.Err() == nil {
		s.log.Warn("this member has moved, and cannot give the cluster its new peer URLs", append(urls, zap.Error(err))...)
	}
}

// mayLeadHere is true of every name with the right port: it may stand for any address.
func (s *server) mayLeadHere(peerURL string) bool {
	u, err := url.Parse(peerURL)
	if err != nil || slices.Contains(s.cfg.AdvertisePeer, peerURL) {
		return true
	}
	return slices.ContainsFunc(s.cfg.ListenPeer, func(l config.Listen) bool {
		host, port, _ := net.SplitHostPort(l.Address)
		here := host == u.Hostname() || isEverywhere(l.Address) && slices.Contains(interfaceAddresses(), u.Hostname())
		return port == u.Port() && (here || net.ParseIP(u.Hostname()) == nil)
	})
}
