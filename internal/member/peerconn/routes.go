package peerconn

import (
	"maps"
	"slices"

	"pando/internal/member/membership"
	"pando/store"
	"pando/store/compat"
)

// detour is where a member was found while the member list had other URLs for it.
type detour struct{ listed, found []string }

// routed returns the members with the URLs at which they are dialled. It needs the lock.
func (l *Links) routed() []store.Member {
	view := l.m.View()
	if len(l.detours) == 0 {
		return view.Members()
	}
	members := slices.Clone(view.Members())
	for id, d := range l.detours {
		switch i := slices.IndexFunc(members, func(m store.Member) bool { return m.ID == id }); {
		case i < 0 && !view.Removed(id):
			members = append(members, store.Member{ID: id, PeerURLs: d.found, Pando: compat.Own})
		case i >= 0 && (slices.Equal(members[i].PeerURLs, d.listed) || slices.ContainsFunc(members[i].PeerURLs, membership.IsUnknownURL)):
			members[i].PeerURLs = d.found
		default:
			delete(l.detours, id)
		}
	}
	return members
}

// Routes includes the members that the log does not name yet.
func (l *Links) Routes() map[uint64][]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	routes := maps.Clone(l.given)
	for _, m := range l.routed() {
		routes[m.ID] = m.PeerURLs
	}
	maps.DeleteFunc(routes, func(id uint64, _ []string) bool { return id == l.m.MemberID() || l.Removed(id) })
	return routes
}

// Reroute has a member dialled elsewhere, until its URLs in the member list change.
func (l *Links) Reroute(id uint64, urls []string) {
	l.mu.Lock()
	listed, _ := l.m.View().Member(id)
	l.detours[id] = detour{listed.PeerURLs, urls}
	l.mu.Unlock()
	l.Update()
}

// Announce says where this member is now, for peers that do not know it yet.
func (l *Links) Announce(urls []string) {
	if t := l.transport.Load(); t != nil {
		t.Announce(urls)
	}
}

// Reconnect ends the connections with a member.
func (l *Links) Reconnect(id uint64) {
	l.mu.Lock()
	l.transport.Load().RemovePeer(id)
	delete(l.known, id)
	l.mu.Unlock()
	l.Update()
}
