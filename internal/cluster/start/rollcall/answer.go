package rollcall

import (
	"context"
	"net/http"
	"slices"
	"time"

	"pando/internal/member/membership"
	"pando/internal/network/peer"
	"pando/internal/wait"
)

const maxOwnURLs = 16 // in a greeting

// ServeHTTP answers a greeting. It takes nothing in it for true: a member ends or is dialled
// elsewhere only for what has answered at a URL. URLs from a greeting are tried only in a
// self-managed cluster, where the sender has shown a member's certificate.
func (m *Monitor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var g peer.Greeting
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(2 * greetTimeout))
	if err := peer.ReadRequest(r, &g); err != nil {
		http.Error(w, "the body is no greeting", http.StatusBadRequest)
		return
	}
	self, ok := m.identity()
	if !ok {
		http.Error(w, "the member is starting or stopping", http.StatusServiceUnavailable)
		return
	}
	g.URLs = append(g.URLs, g.SingleAt...)
	if !m.cfg.SelfManaged() || len(g.URLs) > maxOwnURLs {
		g.URLs = nil
	}
	reply := peer.Reply{Sighting: peer.Sighting{Identity: self}, Leader: m.member.Status().Leader}
	switch {
	case self.IsTwin(g.Identity) && g.URLs != nil:
		m.greetBack.Do(func() { m.Prompt(g.URLs...) })
	case g.CallBack && self.SameCluster(g.Identity) && m.links.Routes()[g.Member] != nil:
		reply.Found, reply.CalledBack = m.callBack(r.Context(), g)
	}
	reply.Members = m.members()
	peer.Respond(w, reply)
}

// members returns the member list, with the URLs at which each member is dialled.
func (m *Monitor) members() (all []peer.Member) {
	routes := m.links.Routes()
	for _, listed := range m.member.View().Members() {
		if route := routes[listed.ID]; route != nil {
			listed.PeerURLs = route
		}
		all = append(all, peer.Member{ID: listed.ID, Name: listed.Name, ClientURLs: listed.ClientURLs, PeerURLs: listed.PeerURLs})
	}
	return all
}

// callBack looks for the sender's ID on its route and where it says that it is. There is one call
// back at a time for each member. That bounds them, and the second of two twins finds the first.
func (m *Monitor) callBack(ctx context.Context, g peer.Greeting) (found []peer.Sighting, done bool) {
	stored, _ := m.calling.LoadOrStore(g.Member, make(chan struct{}, 1))
	turn := stored.(chan struct{})
	if !wait.Send(ctx, turn, struct{}{}) {
		return nil, false
	}
	defer func() { <-turn }()
	route := m.links.Routes()[g.Member]
	urls := slices.DeleteFunc(slices.Concat(route, g.URLs), membership.IsUnknownURL)
	for _, r := range m.client.GreetAll(ctx, callBackTimeout, urls, peer.Greeting{}) {
		if r.Member == g.Member && g.SameCluster(r.Identity) {
			found = append(found, r.Sighting)
		}
	}
	if ctx.Err() != nil {
		return nil, false
	}
	m.reroute(g.Member, route, found)
	return found, true
}
