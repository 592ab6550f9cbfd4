package server

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/etcdversion"
	"pando/httpapi"
	"pando/internal/guard/access"
	"pando/internal/host"
	"pando/internal/ports"
	"pando/metrics"
	"pando/peerstats"
	"pando/raft"
	"pando/store"
	"pando/ui"
)

// statistics is a server as /v2/stats sees it (httpapi.Statistics).
type statistics struct {
	*server
	started time.Time
}

func (s *statistics) Started() time.Time     { return s.started }
func (s *statistics) LeaderSince() time.Time { return s.node.Status().LeaderSince }

func (s *statistics) Appends() (sent, received peerstats.Traffic) { return s.peers.stats.Traffic() }

func (s *statistics) Follower(id uint64) peerstats.Follower { return s.peers.stats.Follower(id) }

func (s *statistics) Operations() store.Stats { return s.store.Stats() }

// api is the handler of the client port.
func (s *server) api(setLogLevel func(name string) bool) http.Handler {
	s.metrics.ShowV3(s.v3State)
	var self *httpapi.Self
	if s.cfg.Self.On {
		self = &httpapi.Self{TrustedProxies: s.cfg.Self.TrustedProxies}
	}
	return httpapi.New(s, httpapi.Options{
		V3: s.v3Version, OpenV3: s.prepareSharing, Directories: func() any { return s.metrics.Directories() },
		Enrollment: s.enrollmentAPI(),
		CORS:       s.cfg.CORS, Auth: s.auth, Guard: s.guard, Logger: s.logs.Named(logAPI), Slow: s.cfg.SlowRequest, Pprof: s.cfg.EnablePprof,
		Now: host.Now, Limits: ports.ClientLimits(s.cfg), Budget: s.budget,
		Observer: s.metrics, Tracer: s.tracer, Metrics: s.metrics, Statistics: &statistics{s, time.Now()},
		Clients: s.audit.clients, Audit: s.audit.log, Cluster: s.audit.cluster,
		EngineStatus: s.engineStatus, SetLogLevel: setLogLevel, Alarms: s.alarms, Migration: migration{s},
		Backup: s.backup, RemoteBackups: s.cfg.RemoteBackups, Past: s.past, Self: self, Page: s.page(),
	})
}

// page is what people see in a browser; nil if it is switched off.
func (s *server) page() http.Handler {
	if s.cfg.UI == "off" {
		return nil
	}
	return ui.Handler(ui.Options{ReadOnly: s.cfg.UI == "readonly", V3: s.v3Keys}, &overview{server: s})
}

// v3Keys is what the page shows of the v3 API.
func (s *server) v3Keys() ui.V3 {
	switch {
	case s.v3Version() == "", s.cfg.APIs.GatewayOff:
		return ui.V3Off
	case !s.guard.Serves(s.View(), access.WithV2):
		return ui.V3Only
	case s.View().V3:
		return ui.V3Used
	}
	return ui.V3Unused
}

// engineObserver counts what the engine does, and wakes housekeeping when the leader changes.
type engineObserver struct {
	*metrics.Metrics
	elected chan<- struct{}
	syncs   *syncTimes
	leader  *leaderWatch
}

// Synced implements raft.Observer.
func (o engineObserver) Synced(took time.Duration) {
	o.Metrics.Synced(took)
	o.syncs.add(took)
}

// LeaderChanged implements raft.Observer.
func (o engineObserver) LeaderChanged(leader uint64) {
	o.Metrics.LeaderChanged(leader)
	o.leader.set(leader)
	select {
	case o.elected <- struct{}{}:
	default:
	}
}

// state is what a scrape reads.
func (s *server) state() metrics.State {
	st, v, hub := s.node.Status(), s.View(), s.store.Hub()
	size := v.KeySpace()
	now := metrics.State{
		Member: st.MemberID, Leader: st.Leader, Term: st.Term, Applied: st.Applied,
		Pending: s.node.Pending(), DiskFull: st.DiskFull, Learner: slices.Contains(s.node.Learners(), st.MemberID), Quota: s.machine.Database().Usage().Quota,
		Operations: s.store.Counted(),
		Watches:    hub.Asked(), Watchers: hub.Watchers(), HistoryEvents: hub.Len(),
		KeyNodes: size.Nodes, KeyData: size.Bytes,
		Quarantined: s.equal.Refusal() != nil, Differing: len(s.equal.Differing()), Agreed: s.equal.Agreed(),
	}
	now.Committed, now.Version, now.ClusterVersion = s.node.Committed(), etcdversion.Server, v.ClusterVersion()
	if version := s.v3Version(); version != "" {
		now.Version = version
		if now.ClusterVersion != "" {
			now.ClusterVersion = version
		}
	}
	for _, m := range v.Members() {
		if m.ID != st.MemberID {
			sent, received := s.transport.Bytes(m.ID)
			now.Peers = append(now.Peers, metrics.Peer{
				ID: m.ID, Active: !s.transport.ActiveSince(m.ID).IsZero(), Appends: s.peers.stats.Follower(m.ID),
				Sent: sent, Received: received,
			})
		}
	}
	return now
}

// engineStatus is the engine's own view, for /debug/vars.
func (s *server) engineStatus(ctx context.Context) (json.RawMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	status, err := s.node.Engine(ctx)
	if err != nil {
		return nil, err
	}
	return status.MarshalJSON()
}

// countCommand counts a command that has ended, and fills in the timing that httpapi asks for.
func (s *server) countCommand(ctx context.Context, began time.Time, t raft.Timing, err error) {
	if errors.Is(err, context.Canceled) {
		err = nil // the client has left; its command may succeed
	} else {
		s.metrics.Proposed(time.Since(began), err)
	}
	if asked := httpapi.TimingOf(ctx); asked != nil && err == nil {
		*asked = httpapi.Timing(t)
	}
}

// countSent counts the appends and the late heartbeats among messages to others.
func (p *peers) countSent(ms []*raftpb.Message) {
	for _, m := range ms {
		switch m.GetType() {
		case raftpb.MsgHeartbeat:
			if p.stats.Heartbeat(m.GetTo(), m.GetTerm()) > 2*p.heartbeat {
				p.metrics.LateHeartbeat()
			}
		case raftpb.MsgApp:
			last := uint64(0)
			if n := len(m.GetEntries()); n > 0 {
				last = m.GetEntries()[n-1].GetIndex()
			}
			p.stats.Sent(m.GetTo(), last, sizeOf(m))
		}
	}
}

// receiveSnapshot hands a snapshot to the engine, and counts it.
func (p *peers) receiveSnapshot(ctx context.Context, m *raftpb.Message, r io.Reader) error {
	done := p.metrics.ReceivingSnapshot(m.GetFrom())
	err := p.node.ReceiveSnapshot(ctx, m, r)
	done(err)
	return err
}

// countReceived counts a message from another member.
func countReceived(stats *peerstats.Stats, m *raftpb.Message) {
	switch {
	case m.GetType() == raftpb.MsgApp:
		stats.Received(sizeOf(m))
	case m.GetType() == raftpb.MsgAppResp && !m.GetReject():
		stats.Acknowledged(m.GetFrom(), m.GetIndex())
	}
}

// sizeOf is about how many bytes an append takes.
func sizeOf(m *raftpb.Message) int {
	const head, entryHead = 40, 12
	size := head
	for _, e := range m.GetEntries() {
		size += entryHead + len(e.GetData())
	}
	return size
}
