package server

import (
	"context"
	"encoding/json"
	"net/http"

	"pando/config"
	"pando/httpapi"
	"pando/internal/cluster/consistency"
	"pando/internal/cluster/etcd3"
	"pando/internal/cluster/peer"
	"pando/internal/history/audit"
	"pando/internal/host"
	"pando/raft"
	"pando/raft/transport"
	v3 "pando/v3"
)

// peerHandler serves the other members: the engine's messages, and what etcd's
// members and proxies ask.
func (s *server) peerHandler() http.Handler {
	mux := http.NewServeMux()
	messages, others := s.onceConnected(s.transport.HTTP()), httpapi.NewPeer(s, host.Now)
	questions := func(a transport.Answer) http.Handler { return s.onceConnected(s.transport.Questions(a)) }
	mux.Handle(peer.GreetingPath, s.rollCall)
	mux.Handle("/raft", messages)
	mux.Handle("/raft/", messages)
	mux.Handle(membersPath, questions(s.answerChange))
	mux.Handle(statusPath, questions(s.answerStatus))
	mux.Handle(pastPath, questions(s.answerPast))
	mux.Handle(v3Path, questions(s.answerV3))
	mux.Handle(consistency.Path, questions(s.equal.Answer))
	mux.Handle(audit.Path, questions(s.audit.cluster.Answer))
	mux.Handle("/version", s.versionForPeers(others))
	mux.Handle("/raft/probing", others) // which tells the host's clock
	mux.Handle("/", others)
	return s.beside.Routes(etcd3Routes{s, s.machine.Database()}, config.Version, mux)
}

// onceConnected holds the requests of other members while this one is isolated. They would take a
// refusal for the answer of an earlier release.
func (s *server) onceConnected(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p := s.peers; p.isolated() {
			if r.Header.Get("X-Raft-To") == raft.FormatID(s.MemberID()) {
				s.rollCall.Dialled()
			}
			ctx, cancel := context.WithTimeout(s.life, p.awaitMembers)
			defer cancel()
			select {
			case <-p.joined:
			case <-ctx.Done():
				w.Header().Set("X-Server-Version", transport.ServerVersion)
				http.Error(w, "starting", http.StatusServiceUnavailable)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// versionForPeers answers what everybody asks who wants to join. Versions of Pando without the v3 API take members with v3 keys for
// etcd 3, do not join, and write this version into their log.
func (s *server) versionForPeers(without http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		view := s.View()
		if !view.V3 || r.Method != http.MethodGet {
			without.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]string{
			"etcdserver":  v3.Version + " (" + etcd3.InFactPando + config.Version + ": start that version here, or a later one)",
			"etcdcluster": view.ClusterVersion(),
		})
	})
}
