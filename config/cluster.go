package config

import (
	"fmt"
	"slices"
	"strings"

	"pando/internal/network/netaddr"
	"pando/internal/network/urls"
)

// defaultCluster is the --initial-cluster that nobody wrote: the default name alone, at the default peer URLs.
var defaultCluster = printCluster([]Member{{Name: defaultName, PeerURLs: SplitList(defaultPeerURLs)}})

// peerPlace is where peer URLs are read that are not this member's alone.
var peerPlace = urls.Place{Port: "2380"}

// ParseCluster reads a list of name=URL pairs; a name that is repeated has several URLs (docs/dev/spec/server.md,
// section 2). The members are sorted by name.
func ParseCluster(text string) ([]Member, error) { return parseCluster(text, peerPlace) }

func parseCluster(text string, at urls.Place) ([]Member, error) {
	texts := map[string][]string{}
	for _, pair := range SplitList(text) {
		for pair != "" {
			var name, peer string
			name, peer, pair = cutPair(pair)
			if peer == "" {
				return nil, fmt.Errorf("empty URL given for %q; write name=URL, for each URL of a member", name)
			}
			texts[name] = append(texts[name], peer)
		}
	}
	var members []Member
	for name, list := range texts {
		peers, err := readURLs(list, at)
		if err != nil {
			return nil, err
		}
		members = append(members, Member{Name: name, PeerURLs: peers})
	}
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return members, nil
}

// cutPair takes the first pair from an element. More follow where only blanks separate them. A name may have blanks in it.
func cutPair(element string) (name, peer, rest string) {
	name, peer, _ = strings.Cut(element, "=")
	name, peer = bare(name), bare(peer)
	if i := strings.IndexAny(peer, " \t"); i >= 0 && strings.Contains(peer[i:], "=") {
		peer, rest = peer[:i], strings.TrimSpace(peer[i:])
	}
	return name, bare(peer), rest
}

// printCluster is the inverse of ParseCluster.
func printCluster(members []Member) string {
	var pairs []string
	for _, m := range members {
		for _, peer := range m.PeerURLs {
			pairs = append(pairs, m.Name+"="+peer)
		}
	}
	return strings.Join(pairs, ",")
}

// clusterGiven reports whether somebody has written an --initial-cluster with anything in it but the default, which stands for
// this member whatever its name is.
func (f *flags) clusterGiven() bool {
	return SplitList(f.initialCluster) != nil && f.initialCluster != defaultCluster
}

// cluster decides who the first members are, and under which URLs the others reach this one. Without
// --initial-cluster it is alone. With a discovery service, the IDs are made of this member and the token's URL
// before the others are known (docs/dev/spec/server.md, section 3).
func (f *flags) cluster(c *Config) error {
	listen, advertise := f.peerPort()
	c.defaultPeerURLs = !advertise.given
	if f.clusterGiven() {
		members, err := parseCluster(f.initialCluster, urls.Place{Scheme: f.scheme(true), Port: peerPlace.Port})
		if err != nil {
			return refuse("error setting up initial cluster: %v", err)
		}
		c.InitialCluster = members
		f.warnOfLocalMembers(members)
		if self := c.self(); self != nil && leadTo(listen, advertise, self.PeerURLs) {
			c.givenPeer = self.PeerURLs
			if len(members) == 1 {
				self.PeerURLs = f.reachablePeer(self.PeerURLs)
			}
			c.AdvertisePeer = self.PeerURLs
			return nil
		}
	}
	peers := advertised(listen, advertise)
	if peers == nil { // the system chooses the port, and there is nobody to tell
		peers = advertise.urls
	}
	if advertise.given {
		c.givenPeer = advertise.urls
	}
	c.peerPatterns, c.AdvertisePeer = peers, f.reachablePeer(peers)
	if c.InitialCluster == nil {
		c.defaultCluster = true
		c.InitialCluster = []Member{{Name: c.Name, PeerURLs: c.AdvertisePeer}}
	}
	if c.Discovery.URL != "" {
		c.Discovery.URL = strings.TrimRight(bare(c.Discovery.URL), "/") // the others may have written it without a slash
		c.Token = c.Discovery.URL
	}
	return nil
}

// PeerURLsAreGiven reports whether the settings spell out AdvertisePeer. Otherwise those URLs are
// derived from defaults, listeners or the machine's address.
func (c *Config) PeerURLsAreGiven() bool { return slices.Equal(c.givenPeer, c.AdvertisePeer) }

// warnOfLocalMembers: such members find each other on one machine only. Their URLs stay, since all have to make the same IDs of
// them.
func (f *flags) warnOfLocalMembers(members []Member) {
	for _, m := range members {
		for _, peer := range m.PeerURLs {
			if len(members) > 1 && netaddr.IsWildcard(mustParse(peer).Hostname()) {
				f.warn("--initial-cluster has %s=%s: members on other machines cannot connect to that", m.Name, peer)
			}
		}
	}
}

func (f *flags) reachablePeer(urls []string) []string {
	return f.reachable(urls, "the members of a new cluster", "--initial-advertise-peer-urls")
}

// self is this member in InitialCluster, nil if it is not there.
func (c *Config) self() *Member {
	i := slices.IndexFunc(c.InitialCluster, func(m Member) bool { return m.Name == c.Name })
	if i < 0 {
		return nil
	}
	return &c.InitialCluster[i]
}
