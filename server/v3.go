package server

import (
	"context"
	"net/http"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/auth"
	"pando/config"
	"pando/internal/cluster/etcd3"
	"pando/internal/cluster/status"
	"pando/internal/conn/ability"
	"pando/internal/member/v3gate"
	"pando/internal/peers/peer"
	"pando/internal/ports"
	"pando/internal/v3db"
	"pando/metrics"
	ownprocess "pando/process"
	"pando/v3"
)

// v3Server is a *v3.Server. As an interface it stays nil for each of its users if there is none.
type v3Server interface {
	ports.RPC
	etcd3.Leases
	status.V3
	OwnUsers() v3.OwnUsers
	NoSpaceAlarm() bool
	CorruptAlarm() bool
	Drain(context.Context)
	Close()
}

// Package v3 finds these by type assertion.
var (
	_ v3.DetailObserver  = (*metrics.Metrics)(nil)
	_ ability.SpaceAsker = (*v3Member)(nil)
	_ ability.LiveMover  = (*etcd3.Etcd3)(nil)
)

// databaseOptions are the settings of the v3 half of the state.
func (p *parts) databaseOptions() v3db.Options {
	c := &p.cfg.V3
	return v3db.Options{
		AuthToken: c.AuthToken, AnyToken: c.V3ByDefault, AuthTokenTTL: c.AuthTokenTTL, BcryptCost: c.BcryptCost,
		MemoryBytes: ownprocess.ReadLimits().Memory,
		QuotaBytes:  c.QuotaBytes, MinTTL: minLease(p.cfg), RecordsCopied: p.past.RecordsCopied, Logger: p.options.Logger.Named(logV3),
	}
}

// minLease lets a lease outlast an election.
func minLease(cfg *config.Config) time.Duration { return cfg.Election * 3 / 2 }

// leaderPatience is how many election timeouts there may be no leader before clients that require one
// are told. An election takes less.
const leaderPatience = 3

// buildV3 builds the gRPC services, unless they are switched off.
func (p *parts) buildV3() {
	cfg, c, m := p.cfg, &p.cfg.V3, p.member
	if !cfg.EnableV3 { // such a member can tell nothing about leases, also while it leads
		p.peers.Handle(peer.V3Path, func(context.Context, []byte) (int, []byte) { return http.StatusMisdirectedRequest, nil })
		return
	}
	named := &v3Member{p.core, p.gate, p.peers}
	services := v3.NewServer(named, m.Database(), v3.Options{
		Streams: cfg.Limits.RPCStreams, RequestBytes: c.RequestBytes, TxnOps: c.TxnOps, BcryptCost: c.BcryptCost,
		Grace: cfg.TTLGrace, MinTTL: minLease(cfg), LeaseCheckpoints: c.LeaseCheckpoints, Leaderless: leaderPatience * cfg.Election,
		KeepTime: c.KeepTime, KeepRevisions: c.KeepRevisions, KeepByDefault: c.KeepByDefault,
		ProgressInterval: c.ProgressInterval, MinPing: c.MinPing, PingInterval: c.PingInterval, PingTimeout: c.PingTimeout,
		ConfirmLeader: m.ConfirmLeader, Unapplied: m.Unapplied, Learners: named, Comparison: p.checker.V3(), Etcd3: p.etcds,
		Guard: p.guard, Budget: p.budget, Clients: p.clients, Audit: m.Audit, AwaitOpen: m.AwaitOpen, Alone: m.Current,
		Observer: m.Metrics, Slow: cfg.SlowRequest, Tracer: p.tracer, Logger: p.options.Logger.Named(logV3),
		Verify: func(ctx context.Context, user, address string, check func() bool) error {
			return p.auth.Verify(ctx, auth.Credentials{User: user, From: address}, check)
		},
	})
	p.v3 = services
	p.peers.Handle(peer.V3Path, services.Answer)
}

// v3Member gives the core's methods the names and types of v3.Member and v3.Learners, which are
// released and cannot change. It decides nothing.
type v3Member struct {
	core
	*v3gate.Gate
	peers peer.Network
}

func (m *v3Member) ReadyV3() <-chan struct{}            { return m.Opened() }
func (m *v3Member) BarrierV3(ctx context.Context) error { return m.ReadBarrier(ctx) }
func (m *v3Member) LeaderV3() (uint64, <-chan struct{}) { return m.WatchLeader() }
func (m *v3Member) StandbyV3() bool                     { return m.IsStandby(m.MemberID()) }

func (m *v3Member) MoveLeaderV3(ctx context.Context, to uint64) error { return m.MoveLeader(ctx, to) }

func (m *v3Member) ProposeV3(ctx context.Context, id uint64, data []byte) (any, v3.Timing, error) {
	result, took, err := m.Propose(ctx, id, data)
	return result, v3.Timing(took), err
}

func (m *v3Member) ProposeV3InTerm(ctx context.Context, term, id uint64, data []byte) (any, error) {
	return m.ProposeAsLeader(ctx, term, id, data)
}

func (m *v3Member) AskV3(ctx context.Context, to uint64, question []byte) (int, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, m.Config.Election)
	defer cancel()
	return m.peers.Ask(ctx, to, peer.V3Path, peer.Kept, question)
}

func (m *v3Member) PeerNeedsCompaction(ctx context.Context) bool {
	return status.PeerNeedsCompaction(ctx, m.peers, m.View().Members(), m.MemberID())
}

func (m *v3Member) StatusV3() v3.Status {
	st := m.Status()
	return v3.Status{ClusterID: st.ClusterID, MemberID: st.MemberID, Leader: st.Leader, Term: st.Term, Applied: st.Applied}
}

func (m *v3Member) MembersV3() (list []*pb.Member) {
	learners := m.Learners()
	for _, o := range m.ListedMembers() {
		list = append(list, &pb.Member{
			ID: o.ID, Name: o.Name, PeerURLs: o.PeerURLs, ClientURLs: o.ClientURLs, IsLearner: slices.Contains(learners, o.ID),
		})
	}
	return list
}

func (m *v3Member) AddMemberV3(ctx context.Context, peerURLs []string) (uint64, error) {
	added, err := m.AddMember(ctx, peerURLs)
	return added.ID, err
}

func (m *v3Member) AddStandbyV3(ctx context.Context, peerURLs []string) (uint64, error) {
	return m.AddStandby(ctx, peerURLs)
}

func (m *v3Member) PromoteMemberV3(ctx context.Context, id uint64) error {
	return m.Promote(ctx, id, v3.TokenOf(ctx))
}

func (m *v3Member) UpdateMemberV3(ctx context.Context, id uint64, peerURLs []string) error {
	return m.UpdateMember(ctx, id, peerURLs)
}

func (m *v3Member) RemoveMemberV3(ctx context.Context, id uint64) error {
	return m.RemoveMember(ctx, id)
}
