package server

import (
	"context"

	"go.etcd.io/raft/v3/raftpb"

	"pando/auth"
	"pando/internal/v3db"
	v3 "pando/v3"
)

// leaderless is how many election timeouts there may be no leader before clients that require one are told. An election takes less.
const leaderless = 3

// v3Options are the settings of the v3 API.
func (s *server) v3Options() v3.Options {
	c := &s.cfg.V3
	return v3.Options{
		Streams: s.cfg.Limits.RPCStreams, Grace: s.cfg.TTLGrace, Leaderless: leaderless * s.cfg.Election, Observer: s.metrics, Slow: s.cfg.SlowRequest, RequestBytes: c.RequestBytes, TxnOps: c.TxnOps,
		KeepTime: c.KeepTime, KeepRevisions: c.KeepRevisions, KeepByDefault: c.KeepByDefault,
		ProgressInterval: c.ProgressInterval, MinPing: c.MinPing, PingInterval: c.PingInterval, PingTimeout: c.PingTimeout,
		BcryptCost:    c.BcryptCost,
		MinTTL:        s.cfg.Election * 3 / 2, // a lease outlasts an election
		ConfirmLeader: func(ctx context.Context) error { return s.node.ConfirmLeader(ctx) },
		Unapplied:     func() []*raftpb.Entry { return s.node.Unapplied() },
		Comparison:    s.equal,
		Verify: func(ctx context.Context, user, address string, check func() bool) error {
			return s.auth.Verify(ctx, auth.Credentials{User: user, From: address}, check)
		},
		Etcd3: s.beside, Learners: v3Adapter{s}, LeaseCheckpoints: c.LeaseCheckpoints,
		Budget: s.budget, Guard: s.guard, Tracer: s.tracer, Logger: s.logs.Named(logV3),
		Clients: s.audit.clients, Audit: s.audit.log,
	}
}

// databaseOptions are the settings of the v3 database.
func (s *server) databaseOptions() v3db.Options {
	c := &s.cfg.V3
	return v3db.Options{
		QuotaBytes: c.QuotaBytes, MinTTL: s.cfg.Election * 3 / 2, RecordsCopied: s.past.RecordsCopied, Logger: s.logs.Named(logV3),
		AuthToken: c.AuthToken, AnyToken: c.V3ByDefault, AuthTokenTTL: c.AuthTokenTTL, BcryptCost: c.BcryptCost,
	}
}
