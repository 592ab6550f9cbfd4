package config

import (
	"net/url"
	"strings"

	"pando/internal/network/netaddr"
)

// urlSet is what one of the four lists of URLs comes to.
type urlSet struct {
	urls  []string
	given bool // by any flag; otherwise they are the defaults
}

// clientPort and peerPort are the URLs of a port: where to listen, and where others are told to connect to.
func (f *flags) clientPort() (listen, advertise urlSet) {
	return f.urlSet(&f.listenClient, "bind-addr", f.bindAddr), f.urlSet(&f.advertiseClient, "addr", f.addr)
}

func (f *flags) peerPort() (listen, advertise urlSet) {
	return f.urlSet(&f.listenPeer, "peer-bind-addr", f.peerBindAddr), f.urlSet(&f.advertisePeer, "peer-addr", f.peerAddr)
}

// urlSet takes the URLs from their own flag or from the one of etcd 0.4 that it replaced.
func (f *flags) urlSet(list *urlList, oldFlag string, old hostPort) urlSet {
	scheme := f.scheme(strings.HasPrefix(oldFlag, "peer-"))
	if f.given(oldFlag) {
		return urlSet{[]string{scheme + "://" + old.String()}, true}
	}
	return urlSet{list.read(scheme), list.given}
}

// urls decides where to listen, and what clients are told. What the other members are told is a matter of the cluster. rpc are
// further addresses for clients.
func (f *flags) urls(c *Config, rpc []Listen) error {
	f.bindLikeAdvertised("peer-bind-addr", &f.peerBindAddr, "peer-addr", f.peerAddr)
	f.bindLikeAdvertised("bind-addr", &f.bindAddr, "addr", f.addr)
	for _, two := range []struct {
		list   string
		urls   urlList
		oldOne string
	}{
		{"listen-peer-urls", f.listenPeer, "peer-bind-addr"}, {"initial-advertise-peer-urls", f.advertisePeer, "peer-addr"},
		{"listen-client-urls", f.listenClient, "bind-addr"}, {"advertise-client-urls", f.advertiseClient, "addr"},
	} {
		if two.urls.given && f.given(two.oldOne) {
			return contradiction("Set only one of flags -%s and -%s", two.list, two.oldOne)
		}
	}
	peers, _ := f.peerPort()
	c.ListenPeer = listens(peers)
	clients, advertised := f.clientPort()
	c.ListenClient = append(listens(clients), rpc...)
	if err := f.checkPorts(c); err != nil {
		return err
	}
	return f.advertiseClients(c, clients, advertised)
}

// checkPorts refuses one address for clients and members, which would otherwise look taken by another process. A proxy has no
// members to listen to.
func (f *flags) checkPorts(c *Config) error {
	for _, peer := range c.ListenPeer {
		for _, client := range c.ListenClient {
			if client.File != "" {
				continue
			}
			a, b := mustParse(peer.URL), mustParse(client.URL)
			same := strings.EqualFold(a.Hostname(), b.Hostname()) || netaddr.IsWildcard(a.Hostname()) || netaddr.IsWildcard(b.Hostname())
			if same && a.Port() == b.Port() && a.Port() != "0" && !peer.Optional && !client.Optional && f.proxy.value == "off" {
				return contradiction("--listen-peer-urls has %s and --listen-client-urls has %s: clients and members need a port each", peer.URL, client.URL)
			}
		}
	}
	return nil
}

// scheme is that of addresses without one: https as soon as there is a certificate for the port, as in etcd 0.4.
func (f *flags) scheme(peers bool) string {
	prefix := ""
	if peers {
		prefix = "peer-"
	}
	if f.cfg.SelfManaged() || f.value(prefix+"cert-file") != "" || f.value(prefix+"key-file") != "" {
		return "https"
	}
	return "http"
}

// bindLikeAdvertised is 0.4's rule: with -addr alone, listen on its port of every interface.
func (f *flags) bindLikeAdvertised(bindFlag string, bind *hostPort, addrFlag string, addr hostPort) {
	if f.given(addrFlag) && !f.given(bindFlag) {
		*bind = hostPort{host: "::", port: addr.port}
		f.from[bindFlag] = f.from[addrFlag]
	}
}

// isFile reports whether a URL is that of a unix socket. Its file may be relative, and the host is the beginning of the name then.
func isFile(u *url.URL) bool { return u.Scheme == "unix" || u.Scheme == "unixs" }

func listens(set urlSet) []Listen {
	all := make([]Listen, 0, len(set.urls))
	for _, text := range set.urls {
		u := mustParse(text)
		if isFile(u) {
			all = append(all, Listen{URL: text, File: u.Host + u.Path})
			continue
		}
		if u.Hostname() == "" { // every interface; such a URL nobody can connect to
			u.Host = "0.0.0.0:" + u.Port()
		}
		second := u.Port() == "4001" || u.Port() == "7001"
		all = append(all, Listen{URL: u.String(), Address: u.Host, Optional: second && !set.given})
	}
	return all
}
