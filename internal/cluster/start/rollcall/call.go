package rollcall

import (
	"context"
	"maps"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"sync"
	"time"

	"pando/internal/member/membership"
	"pando/internal/network/peer"
)

const (
	// A greeting may take greetTimeout, of which callBackTimeout is for the call back. The first roll
	// call of a process waits twice as long for a peer that is busy.
	greetTimeout    = 2 * time.Second
	callBackTimeout = 1500 * time.Millisecond
	// mountPatience also keeps a member that exits for another mark below its unit's limit on
	// restarts. So it returns without a command, however late the others' disks are mounted.
	mountPatience = 12 * time.Second
	// minWitnesses is how many members are asked to call back, if there are fewer other voters.
	minWitnesses = 3
)

// call is one roll call.
type call struct {
	self       peer.Identity
	routes     map[uint64][]string // of the other members
	leaderless bool
	dialled    bool     // a member had connected to this process before
	urls       []string // to greet
	witnesses  []string // those of them that are asked to call back
}

func (c *call) asked(route []string) bool {
	return slices.ContainsFunc(route, func(url string) bool { return slices.Contains(c.urls, url) })
}

func urlsOf(routes map[uint64][]string) []string {
	return slices.Concat(slices.Collect(maps.Values(routes))...)
}

// plan returns the roll call that is due, or nil. tips are nil unless Prompt was called.
func (m *Monitor) plan(self peer.Identity, leaderless bool, tips []string) *call {
	c := &call{self: self, routes: m.links.Routes(), leaderless: leaderless, dialled: m.dialled.Load()}
	voters, others := m.member.Voters(), slices.Collect(maps.Keys(c.routes))
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	switch {
	case len(others) == 0 && !m.cfg.SelfManaged(): // a copy of a single server is another server
	case !m.connected || !self.Active || leaderless || !self.Listed || tips != nil || m.report.doubtsReach():
		for i, id := range others {
			if slices.Contains(voters, id) || i <= minWitnesses-len(voters) {
				c.witnesses = append(c.witnesses, c.routes[id]...)
			}
		}
		listed, _ := m.member.View().Member(self.Member)
		c.urls = slices.Concat(urlsOf(c.routes), listed.PeerURLs, self.URLs, tips)
		if leaderless && m.cfg.SelfManaged() {
			c.urls = append(c.urls, m.guesses(self)...)
		}
	case m.cfg.SelfManaged() && len(others) > 0 && time.Since(m.spotChecked) >= spotCheckEvery:
		m.spotChecked = time.Now()
		c.urls, c.witnesses = c.routes[others[0]], c.routes[others[0]]
	}
	// The twin of a lone voter would lead too, and perhaps no other member could tell.
	if votesAlone(m.member) {
		c.urls = slices.Concat(c.urls, m.location.Former)
	}
	needsGrounds := self.Blank && leaderless // for its campaign, even if it is the only member
	if len(c.urls) == 0 && m.connected && m.tokenSettled && !needsGrounds {
		return nil
	}
	return c
}

// guesses are further URLs at which a member without a leader may find the others. If it has moved,
// they may have too, and a member's name is usually that of its host.
func (m *Monitor) guesses(self peer.Identity) (urls []string) {
	for _, other := range m.member.View().Members() {
		for _, text := range other.PeerURLs {
			urls = append(urls, text)
			if u, err := url.Parse(text); err == nil && !self.Listed && other.ID != self.Member && other.Name != "" {
				urls = append(urls, "https://"+net.JoinHostPort(other.Name, u.Port()))
			}
		}
	}
	return urls
}

// call greets the URLs, and then those that the replies point to.
func (m *Monitor) call(ctx context.Context, c *call) (a answers) {
	a = answers{Others: len(c.routes), Unreplicated: m.unreplicated}
	var inquiry sync.WaitGroup
	if !m.tokenSettled {
		inquiry.Go(func() {
			a.TokenAcceptedAt, m.tokenSettled = m.start.Identity.AskAboutToken(ctx, m.member.View(), c.self.Cluster, m.client)
		})
	}
	a.Replies = m.greet(ctx, c, c.urls)
	if m.cfg.SelfManaged() {
		a.Replies = append(a.Replies, m.greet(ctx, c, c.leads(a.Replies))...)
	}
	inquiry.Wait()
	a.Voters = m.member.Voters()
	a.Self, _ = m.identity()
	if len(a.refounded()) <= len(a.Voters)/2 {
		m.outnumbered = time.Time{}
	} else if m.outnumbered.IsZero() {
		m.outnumbered = time.Now()
	}
	a.MayBeUnmounted = time.Since(m.outnumbered) < mountPatience
	return a
}

// greet returns the replies from the URLs. A start need not wait for silent members once the leader
// has looked for this member's ID.
func (m *Monitor) greet(ctx context.Context, c *call, urls []string) (replies []peer.Reply) {
	timeout := m.client.Limit(greetTimeout)
	// A sole voter with etcd's flags keeps the short timeout, because its first write can wait for this call.
	delaysWrites := !m.cfg.SelfManaged() && votesAlone(m.member)
	if !c.self.Active && !c.leaderless && !delaysWrites {
		timeout *= 2
	}
	urls = slices.DeleteFunc(slices.Clone(urls), membership.IsUnknownURL)
	for r := range peer.All(ctx, timeout, urls, func(ctx context.Context, url string) (peer.Reply, error) {
		return m.client.Greet(ctx, url, c.greeting(url))
	}) {
		if c.isSeparateCopy(r) {
			m.report.warn("a separate server at " + r.At + " has this member's ID and certificates: one " +
				"of the two is a copy. Both keep running, and neither gets the other's writes")
			continue
		}
		replies = append(replies, r)
		if !m.connected && c.self.Listed && r.CalledBack && r.Leader == r.Member {
			break
		}
	}
	return replies
}

func (c *call) greeting(url string) peer.Greeting {
	g := peer.Greeting{Identity: c.self, CallBack: slices.Contains(c.witnesses, url) || !c.self.Listed}
	if len(c.routes) == 0 {
		g.SingleAt, g.URLs, g.CallBack = g.URLs, nil, false
	}
	return g
}

// isSeparateCopy reports whether a process has this member's ID, but no peer in common with it, so
// that nobody counts both votes. It is a copy of a single server, or was forced into a new cluster.
func (c *call) isSeparateCopy(r peer.Reply) bool {
	caughtUp := r.Lists(r.Member)
	common := slices.ContainsFunc(r.Members, func(m peer.Member) bool { return c.routes[m.ID] != nil })
	return c.self.IsTwin(r.Identity) && caughtUp && !common
}

// leads are the URLs that were not greeted, and at which others know this member or a silent one.
func (c *call) leads(replies []peer.Reply) (urls []string) {
	for _, r := range replies {
		for _, m := range r.Members {
			answered := slices.ContainsFunc(replies, func(r peer.Reply) bool { return r.From(m.ID, c.routes[m.ID]) })
			elsewhere := m.ID == c.self.Member && !slices.Equal(m.PeerURLs, c.self.URLs)
			if c.self.SameCluster(r.Identity) && (elsewhere || !answered && c.asked(c.routes[m.ID])) {
				urls = append(urls, m.PeerURLs...)
			}
		}
	}
	return slices.DeleteFunc(urls, func(url string) bool { return slices.Contains(c.urls, url) })
}
