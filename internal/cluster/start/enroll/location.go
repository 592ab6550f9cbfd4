package enroll

import (
	"slices"
	"strings"

	"pando/internal/member/membership"
	"pando/internal/network/netaddr"
)

// maxFormer bounds the earlier peer URLs that a member remembers.
const maxFormer = 4

// Location is where a member is.
type Location struct {
	membership.URLs
	// Missing is an address in the peer URLs that the machine does not have now, or "".
	Missing string
	// Former are peer URLs that the member has left. If its disk is a copy, the original is there.
	Former []string
}

// Locate looks at the machine's addresses. listed are the member's URLs in the member list, and others
// the peer URLs of the other members. The certificates and `pando env` fit the result when it returns.
func (id *Identity) Locate(listed membership.URLs, others []string) Location {
	id.mu.Lock()
	defer id.mu.Unlock()
	cfg := id.start.Config
	if machine, err := netaddr.Read(); err == nil && !slices.Equal(machine, id.machine) {
		id.machine = machine
		if err := id.renew(); err != nil {
			id.warnOfRenewal(err)
		}
	}
	if listed.Peer == nil || slices.ContainsFunc(listed.Peer, membership.IsUnknownURL) {
		listed.Peer = id.urls.Peer
	}
	id.urls = membership.ChooseURLs(cfg, id.machine, listed, others)
	var former []string
	for _, url := range slices.Concat(listed.Peer, strings.Split(id.state.Former, ",")) {
		inUse := slices.Contains(slices.Concat(former, id.urls.Peer, others), url)
		if strings.HasPrefix(url, "https:") && !inUse && len(former) < maxFormer && !cfg.ForceNewCluster {
			former = append(former, url)
		}
	}
	next := id.state
	next.Endpoint = id.ports.LocalEndpoint(id.urls.Client)
	next.Former = strings.Join(former, ",")
	id.remember(next)
	return Location{id.urls, membership.MissingURLs(cfg, id.machine, id.urls.Peer), former}
}

// ClientURLs are those of the last call of Locate.
func (id *Identity) ClientURLs() []string {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.urls.Client
}
