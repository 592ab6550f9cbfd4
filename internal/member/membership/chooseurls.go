package membership

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"

	"pando/config"
	"pando/internal/network/netaddr"
)

// URLs are what a member advertises.
type URLs struct{ Peer, Client []string }

// ChooseURLs returns the URLs to advertise. last are those that the cluster has, if any, and others are
// the peer URLs of the other members. Peer is empty if those could not reach a new member yet.
func ChooseURLs(cfg *config.Config, machine netaddr.Machine, last URLs, others []string) URLs {
	clients, peers, given := cfg.AdvertisePatterns()
	c := chooser{cfg.ListenPeer, machine, netaddr.Hosts(others)}
	now := URLs{Peer: netaddr.Fill(peers, c.follow(last.Peer)), Client: netaddr.Fill(clients, c.follow(last.Client))}
	if routed, ok := machine.Routed(); ok {
		now.Client = netaddr.Fill(clients, routed.Host())
	}
	// A loopback address that a new member was told to use is left for the cluster to refuse.
	told := last.Peer == nil && slices.Equal(now.Peer, peers)
	if !given && slices.ContainsFunc(last.Peer, c.stillRight) || c.outOfReach(now.Peer) && !told {
		now.Peer = last.Peer
	}
	return now
}

type chooser struct {
	listen  []config.Listen
	machine netaddr.Machine
	others  []string // hosts
}

// follow returns the address that takes the place of a wildcard.
func (c chooser) follow(last []string) string {
	addresses := slices.DeleteFunc(netaddr.Hosts(last), func(host string) bool { return isName(host) || netaddr.IsLoopback(host) })
	return cmp.Or(c.machine.Follow(cmp.Or(addresses...), c.others), "127.0.0.1")
}

func isName(host string) bool { return net.ParseIP(host) == nil && !netaddr.IsLoopback(host) }

// stillRight reports whether a peer URL can stay. A name may stand for any address.
func (c chooser) stillRight(peerURL string) bool {
	u, err := url.Parse(peerURL)
	return err == nil && u.Scheme == "https" && slices.ContainsFunc(c.listen, func(l config.Listen) bool {
		host, port, _ := net.SplitHostPort(l.Address)
		if netaddr.IsWildcard(host) {
			host = c.follow([]string{peerURL})
		}
		return port == u.Port() && (host == u.Hostname() || isName(u.Hostname()))
	})
}

// outOfReach reports whether the URLs are all loopback, while a member is on another machine.
func (c chooser) outOfReach(urls []string) bool {
	remote := func(host string) bool {
		return !netaddr.IsLoopback(host) && !c.machine.Has(host) && !strings.HasSuffix(host, unknownDomain)
	}
	return len(slices.DeleteFunc(netaddr.Hosts(urls), netaddr.IsLoopback)) == 0 && slices.ContainsFunc(c.others, remote)
}

// MissingURLs returns an address of the peer URLs that was the machine's and is not now, or "".
func MissingURLs(cfg *config.Config, machine netaddr.Machine, peerURLs []string) string {
	_, patterns, _ := cfg.AdvertisePatterns()
	for _, host := range netaddr.Hosts(peerURLs) {
		if !isName(host) && !netaddr.IsLoopback(host) && !machine.Has(host) && !slices.Contains(netaddr.Hosts(patterns), host) {
			return host
		}
	}
	return ""
}
