package survey

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"slices"

	"pando/internal/cluster/status/overview"
)

// merge makes one overview of origin's cluster from the visits to the endpoints and their members.
func merge(origin *visit, given []*visit) *overview.Cluster {
	all := slices.Clone(given)
	for _, v := range given {
		for _, member := range v.advertised {
			if origin.lists(member.who.Member) || origin.contradiction(v) == nil {
				all = append(all, member)
			}
		}
	}
	var sound []*visit
	var bad []overview.BadEndpoint
	for i, v := range all {
		err := cmp.Or(v.err, origin.contradiction(v))
		if failed, ok := errors.AsType[*url.Error](err); ok {
			err = failed.Err // without the URL, which may have a password
		}
		if err == nil {
			sound = append(sound, v)
			continue
		}
		at := slices.IndexFunc(bad, func(e overview.BadEndpoint) bool { return e.URL == v.url && e.Member == "" })
		if at < 0 {
			at = len(bad)
			bad = append(bad, overview.BadEndpoint{URL: v.url, Reason: err.Error(), Given: i < len(given), Foreign: v.err == nil})
		}
		if i >= len(given) {
			bad[at].Member = v.who.Member
		}
	}
	best := slices.MaxFunc(sound, func(a, b *visit) int { return a.authority() - b.authority() })
	c := *cmp.Or(best.view, &overview.Cluster{Members: best.members})
	c.Members, c.BadEndpoints = slices.Clone(c.Members), bad
	for i := range c.Members {
		for _, v := range sound { // a member's own URL comes last, and so overrules a load balancer
			v.complete(&c, &c.Members[i])
		}
	}
	return &c
}

func (v *visit) lists(id string) bool {
	return slices.ContainsFunc(v.members, func(m overview.Member) bool { return m.ID == id })
}

// contradiction says why two servers cannot be in one cluster. A forced cluster keeps its old ID, so
// the member lists count too. Only the list of a healthy member is known to be current.
func (v *visit) contradiction(other *visit) error {
	disowns := func(a, b *visit) bool { return a.unhealthy == "" && len(a.members) > 0 && !a.lists(b.who.Member) }
	err := v.who.Peer(other.who.Member).Check(other.who)
	if err == nil && v != other && (disowns(v, other) || disowns(other, v)) {
		err = errors.New("the member lists differ, as after a removal, a lost disk or --force-new-cluster")
	}
	return err
}

// authority ranks the views of a cluster. A healthy leader knows best who is cut off.
func (v *visit) authority() (rank int) {
	view := cmp.Or(v.view, &overview.Cluster{})
	healthy := v.unhealthy == ""
	for _, merit := range []bool{healthy && len(v.members) > 0, v.view != nil, view.Leader != "", view.Leader == view.Self} {
		rank *= 2
		if merit {
			rank++
		}
	}
	return rank
}

// complete adds what this visit has learned about a member.
func (v *visit) complete(c *overview.Cluster, m *overview.Member) {
	if v.view != nil {
		seen := v.view.Member(m.ID)
		m.MissedBy = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.MissedBy, seen.MissedBy))))
		failures := map[string]string{}
		maps.Copy(failures, m.PeerErrors)
		maps.Copy(failures, seen.PeerErrors)
		m.PeerErrors = failures
		if v.view.Self == m.ID && seen.Status != nil { // an older release passes on only the fields that it knows
			own := *seen.Status
			own.Applied = cmp.Or(m.Status, &own).Applied // a lag needs indexes of one moment
			m.Status = &own
		}
		m.Status = cmp.Or(m.Status, seen.Status)
	}
	if c.Self == "" && v.unhealthy == "" && slices.Contains(v.peers, m.ID) {
		m.Connected = true // although this client may be unable to reach it, as behind a mapped port
	}
	if v.who.Member != m.ID {
		return
	}
	m.Status, m.Unhealthy = cmp.Or(m.Status, v.status), v.unhealthy
	if c.Self != "" {
		return
	}
	m.Connected, m.Learner = true, m.Learner || v.learner
	switch {
	case v.leads && (v.unhealthy == "" || c.Leader == ""):
		c.Leader = m.ID
	case v.unhealthy == "": // there is a leader, perhaps out of this client's reach
		c.Leader = cmp.Or(c.Leader, "unknown")
	}
}
