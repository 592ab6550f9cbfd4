package server

import (
	"maps"
	"slices"

	"go.uber.org/zap"

	"pando/internal/cluster/address"
	"pando/raft"
	"pando/store"
)

// This file has peers as rollcall.Links: where the other members are dialled.

// detour is where a member was found while the member list had other URLs for it.
type detour struct{ listed, found []string }

// routed returns the members with the URLs at which they are dialled. It needs the lock.
func (p *peers) routed() []store.Member {
	view := p.store.View()
	if len(p.detours) == 0 {
		return view.Members()
	}
	members := slices.Clone(view.Members())
	for id, d := range p.detours {
		switch i := slices.IndexFunc(members, func(m store.Member) bool { return m.ID == id }); {
		case i < 0 && !view.Removed(id):
			members = append(members, store.Member{ID: id, PeerURLs: d.found, Pando: store.LevelChecked})
		case i >= 0 && (slices.Equal(members[i].PeerURLs, d.listed) || slices.ContainsFunc(members[i].PeerURLs, address.IsUnknown)):
			members[i].PeerURLs = d.found
		default:
			delete(p.detours, id)
		}
	}
	return members
}

// Routes includes the members that the log does not name yet.
func (p *peers) Routes() map[uint64][]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	routes := maps.Clone(p.given)
	for _, m := range p.routed() {
		routes[m.ID] = m.PeerURLs
	}
	maps.DeleteFunc(routes, func(id uint64, _ []string) bool { return id == p.node.Status().MemberID || p.Removed(id) })
	return routes
}

// Reroute has a member dialled elsewhere, until its URLs in the member list change.
func (p *peers) Reroute(id uint64, urls []string) {
	p.mu.Lock()
	listed, _ := p.store.View().Member(id)
	p.detours[id] = detour{listed.PeerURLs, urls}
	p.mu.Unlock()
	p.updateConnections()
}

// Introduce lets in a member that this one's log does not name yet.
func (p *peers) Introduce(id uint64, urls []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.given[id] != nil {
		return
	}
	if err := p.transport.Load().AddRemote(id, urls); err != nil {
		p.log.Debug("another member lists one that cannot be reached", zap.Error(err))
		return
	}
	p.given[id] = urls
	p.log.Info("learned of a member that joined while this one was away", zap.String("id", raft.FormatID(id)))
}

// Reconnect ends the connections with a member.
func (p *peers) Reconnect(id uint64) {
	p.mu.Lock()
	p.transport.Load().RemovePeer(id)
	delete(p.known, id)
	p.mu.Unlock()
	p.updateConnections()
}

// Connect ends the isolation of a start.
func (p *peers) Connect() {
	p.joining.Do(func() { close(p.joined) })
	p.updateConnections()
}

func (p *peers) isolated() bool {
	select {
	case <-p.joined:
		return false
	default:
		return true
	}
}
