package server

import (
	"context"
	"net/http"
	"strings"
	"sync"

	"pando/internal/member/machine"
	"pando/internal/ports"
	"pando/store"
	v3 "pando/v3"
)

// v3Gate is the way to etcd's v3 API. It has a server only with --enable-v3.
type v3Gate struct {
	server *v3.Server

	leader leaderWatch

	opening sync.Mutex // held by who opens the API
}

// v3ClusterVersion is what /0/version says once the log holds v3 requests: etcd 3.4 and 3.5 go on from it.
const v3ClusterVersion = "3.4.0"

// startV3 makes the server of the v3 API, if that is on.
func (s *server) startV3() ports.RPC {
	if !s.cfg.EnableV3 {
		return nil
	}
	s.v3.server = v3.NewServer(v3Adapter{s}, s.machine.Database(), s.v3Options())
	return s.v3.server
}

// v3Version is the version of etcd whose v3 API is served, "" while none is: programs ask before they speak it.
func (s *server) v3Version() string {
	if !s.cfg.EnableV3 {
		return ""
	}
	if why, starting := s.whyClosed(); why != "" && !starting {
		return ""
	}
	return v3.Version
}

// clusterHasV3 reports whether the cluster's version shows that the v3 API is open on all members. An
// etcd 3 that was only tried on this directory leaves a database here alone, and the version as it was.
func clusterHasV3(v *store.View) bool { return v.V3 && !strings.HasPrefix(v.ClusterVersion(), "2.") }

// v3InUse reports whether the v3 API has been used, which a database that etcd 3 left behind has not.
// Pando 1.0.0 can leave the version at 2.3 although the API is open.
func (s *server) v3InUse(v *store.View) bool {
	return v.V3 && (len(v.Shares) > 0 || s.machine.Database().IsUsed())
}

// whyClosed says why the v3 API cannot be opened, "" if it is open or can be. starting means that this may change by itself soon.
func (s *server) whyClosed() (why string, starting bool) {
	v := s.View()
	switch {
	case clusterHasV3(v), s.v3InUse(v):
		return "", false
	case s.cfg.V3ByDefault && v.AuthEnabled(): // an upgrade opens nothing to people without a password
		return "the v2 API asks for passwords here, and the v3 API has no users yet. To open it, start the members with --enable-v3", false
	}
	return machine.NotCapable(v.Members())
}

// close ends the requests of clients.
func (g *v3Gate) close() {
	if g.server != nil {
		g.server.Close()
	}
}

// v3Path is where members ask one another about the v3 API. It is Pando's own and only on the peer port.
const v3Path = "/pando/v3"

// answerV3 answers AskV3. A member that serves no v3 API can tell nothing about leases, also while it leads.
func (s *server) answerV3(ctx context.Context, question []byte) (status int, answer []byte) {
	if s.v3.server == nil {
		return http.StatusMisdirectedRequest, nil
	}
	return s.v3.server.Answer(ctx, question)
}
