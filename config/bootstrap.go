package config

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"pando/internal/network/urls"
)

// lookupTimeout bounds the resolving of the host names of one member's peer URLs.
const lookupTimeout = 30 * time.Second

// CheckBootstrap checks the initial-* flags (docs/dev/spec/server.md, section 4). Call it when the data directory
// is empty, and only then: once data exists these flags mean nothing. Every error is an *ExitError with code 1.
// It may resolve host names.
func (c *Config) CheckBootstrap(ctx context.Context) error {
	if err := c.CheckDiscovery(); err != nil {
		return err
	}
	if c.JoinExisting && c.Discovery.URL != "" {
		return refuse("discovery URL should not be set when joining existing initial cluster")
	}
	if c.JoinExisting && c.defaultCluster {
		return refuse("--initial-cluster-state existing joins a cluster: --initial-cluster has to name its members and this one, " +
			"as in --initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380")
	}
	self := c.self()
	if self == nil {
		return c.nameMissing()
	}
	if !c.JoinExisting && !SameAddresses(ctx, c.AdvertisePeer, self.PeerURLs) {
		return c.peerURLsDiffer(self)
	}
	return c.checkDuplicates("initial")
}

// nameMissing says which names would do.
func (c *Config) nameMissing() error {
	var names []string
	for _, m := range c.InitialCluster {
		if slices.Equal(m.PeerURLs, c.AdvertisePeer) {
			names = []string{m.Name}
			break
		}
		names = append(names, m.Name)
	}
	return refuse("couldn't find local name %q in the initial cluster configuration; start this member with --name %s, "+
		"or add %s to --initial-cluster", c.Name, strings.Join(names, " or "), printCluster([]Member{{c.Name, c.AdvertisePeer}}))
}

// checkDuplicates: no URL may be two members'.
func (c *Config) checkDuplicates(source string) error {
	seen := map[string]bool{}
	for _, m := range c.InitialCluster {
		for _, peer := range m.PeerURLs {
			if seen[peer] {
				return refuse("%s cluster %s has duplicate url", source, printCluster(c.InitialCluster))
			}
			seen[peer] = true
		}
	}
	return nil
}

// Discovered returns a copy of c with the members that a discovery service named. The error is an *ExitError.
func (c *Config) Discovered(members []Member) (*Config, error) {
	d := *c
	d.InitialCluster = members
	return &d, d.checkDuplicates("discovery")
}

// FromDNS returns a copy of c with the members that DNS named: as if they stood in --initial-cluster. The error is an
// *ExitError: this member is not among them.
func (c *Config) FromDNS(members []Member) (*Config, error) {
	d := *c
	d.InitialCluster, d.defaultCluster = members, false
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Name == c.Name }) {
		return nil, refuse("error setting up initial cluster: cannot find local etcd member %q in SRV records", c.Name)
	}
	return &d, nil
}

// peerURLsDiffer says so, with etcd's hint at what was probably forgotten.
func (c *Config) peerURLsDiffer(self *Member) error {
	advertised := strings.Join(c.AdvertisePeer, ",")
	text := fmt.Sprintf("--initial-cluster must include %s given --initial-advertise-peer-urls=%s",
		printCluster([]Member{{c.Name, c.AdvertisePeer}}), advertised)
	if c.defaultPeerURLs {
		text += fmt.Sprintf("\nforgot to set --initial-advertise-peer-urls flag? --initial-cluster has %s, but this member listens on %s "+
			"(--listen-peer-urls)", printCluster([]Member{*self}), listening(c.ListenPeer))
	}
	return refuse("%s", text)
}

func listening(all []Listen) string {
	var urls []string
	for _, l := range all {
		urls = append(urls, l.URL)
	}
	return strings.Join(urls, ",")
}

// SameAddresses compares two sorted lists of URLs, as they are or, failing that, after resolving their host names.
func SameAddresses(ctx context.Context, a, b []string) bool {
	if slices.Equal(a, b) {
		return true
	}
	if len(a) != len(b) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	resolvedA, errA := resolveAll(ctx, a)
	resolvedB, errB := resolveAll(ctx, b)
	return errA == nil && errB == nil && slices.Equal(resolvedA, resolvedB)
}

func resolveAll(ctx context.Context, list []string) ([]string, error) {
	all := make([]string, 0, len(list))
	for _, text := range list {
		u, err := url.Parse(text)
		if err != nil {
			return nil, err
		}
		addresses, err := urls.Resolve(ctx, u.Hostname())
		if err != nil {
			return nil, err
		}
		all = append(all, u.Scheme+"://"+net.JoinHostPort(addresses[0], u.Port()))
	}
	slices.Sort(all)
	return all, nil
}
