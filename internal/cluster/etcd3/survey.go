package etcd3

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

// surveyTimeout bounds the wait for a member that has bound its port and does not serve yet, as a
// Pando does that starts at the same moment.
const surveyTimeout = time.Second

// joinRounds is how often a member that joins asks while nobody answers in time. It knows that one
// member runs, and has no directory to tell it what that member enforces.
const joinRounds = 10

// Arrival describes a member that is about to join a cluster or to take over etcd's directory.
type Arrival struct {
	Cluster  uint64
	Others   []store.Member
	Joins    bool   // it has no data yet
	Database string // etcd's file, unless the member joins
	// NeedsRights is true if the member votes and v3 authentication is known to be on.
	NeedsRights bool
}

// Survey asks the other members what they run. It returns an error if one is an etcd 3 beside which
// this member must not start. It comes before the data directory is touched.
func (e *Etcd3) Survey(ctx context.Context, s Arrival) error {
	type finding struct {
		Program
		refusal error
	}
	var programs []finding
	for range joinRounds {
		round, cancel := context.WithTimeout(ctx, e.o.Client.Limit(surveyTimeout))
		programs = peer.Each(s.Others, func(m store.Member) finding {
			p, err := e.surveyOne(round, m, s)
			return finding{p, err}
		})
		late := round.Err() != nil
		cancel()
		if !s.Joins || !late || slices.ContainsFunc(programs, func(p finding) bool { return p.Server != "" }) {
			break
		}
	}
	// Once a move has begun, v3 keys that somebody has written at an etcd do not hold it up.
	begun := slices.ContainsFunc(programs, func(p finding) bool { return p.Migrating })
	old := slices.IndexFunc(programs, func(p finding) bool { return p.IsEtcd3() && compat.IsOldEtcd(p.Server) })
	if old >= 0 && programs[old].refusal == nil && !begun && !s.Joins {
		programs[old].refusal = storedUse(s.Database).Refusal()
	}
	if i := slices.IndexFunc(programs, func(p finding) bool { return p.refusal != nil }); i >= 0 {
		return fmt.Errorf("member %s runs etcd %s, and Pando does not start beside it; nothing was changed: %w",
			describe(s.Others[i]), programs[i].Server, programs[i].refusal)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if s.Joins {
		e.joined = s.Others
	}
	for i, p := range programs {
		if p.Server != "" {
			e.programs[s.Others[i].ID] = p.Program
		}
		if p.IsEtcd3() || p.Migrating {
			e.o.Cluster.Hear(p.Cluster)
		}
	}
	if e.o.Cluster.Heard() {
		e.o.Logger.Info("starting in a running cluster of etcd "+e.Version(), zap.Bool("joining", s.Joins))
	}
	return nil
}

// surveyOne returns no program for a member that does not answer, or if a stranger has
// its address.
func (e *Etcd3) surveyOne(ctx context.Context, m store.Member, s Arrival) (Program, error) {
	p, err := e.askIn(ctx, s.Cluster, m.PeerURLs)
	if err != nil || !p.IsEtcd3() {
		return p, nil
	}
	cluster := p.Cluster
	if cluster == undecided { // it joins or starts just now: it is judged when it connects
		if Refusal(p.Server, p.Server) == nil {
			return Program{}, nil
		}
		cluster = p.Server
	}
	if err := Refusal(p.Server, cluster); err != nil {
		return p, err
	}
	var downgrading bool
	_, _ = e.read(ctx, downgradePath, &downgrading, m.PeerURLs...) // 3.4 has no such path
	switch {
	case downgrading:
		return p, errors.New("a downgrade is under way: complete or cancel it first")
	case e.o.LeaseCheckpoints:
		return p, ErrCheckpoints
	case s.NeedsRights && compat.IsOldEtcd(p.Server):
		return p, V3Use{Auth: true}.Refusal()
	case s.NeedsRights && !ChecksRights(p.Server):
		return p, fmt.Errorf("%w. A learner may join to try Pando", ErrRights)
	}
	return p, nil
}

// AwaitFirstLeader returns nil when the cluster has had a leader, or ctx ends. It returns an error if
// so many members of a new cluster run etcd 3 that the others cannot elect one.
func (e *Etcd3) AwaitFirstLeader(ctx context.Context) error {
	for tree := e.o.Cluster.Store; wait.Beat(ctx, time.Second) && tree.View().RaftTerm <= 1; {
		e.mu.Lock()
		etcds := len(e.refused)
		e.mu.Unlock()
		if all := len(tree.View().Members()); etcds > 0 && 2*etcds >= all && !e.possible() {
			return fmt.Errorf("%d of %d members run etcd 3, and Pando cannot bootstrap a cluster with "+
				"them. Move this member's data directory aside. %s", etcds, all, etcdFirst)
		}
	}
	return nil
}

// undecided is the cluster version of an etcd that has applied none yet.
const undecided = "not_decided"
