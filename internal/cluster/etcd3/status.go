package etcd3

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/client"
	"pando/config"
	"pando/internal/member/outcome"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

// Status asks all members what they run now, and returns a client.Migration.
func (g *Migration) Status(ctx context.Context) any { return g.status(ctx) }

func (g *Migration) status(ctx context.Context) client.Migration {
	e, v := g.etcds, g.m.View()
	members := v.Members()
	s := client.Migration{BesideEtcd: e.o.Cluster.Migrating(), ClusterVersion: v.ClusterVersion(), HasV2Keys: access.HasV2Keys(v)}
	s.Members = peer.Each(members, func(m store.Member) client.MigrationMember {
		p := Program{Pando: config.Version}
		if m.ID != g.m.MemberID() {
			p, _ = e.ask(ctx, m.PeerURLs...) // without an answer there is no program
		}
		seen := client.MigrationMember{
			ID: strconv.FormatUint(m.ID, 16), Name: m.Name, Learner: g.m.IsLearner(m.ID), Leader: m.ID == g.m.Leader(),
		}
		seen.Program, seen.Version = p.identify(m)
		return seen
	})
	e.mu.Lock()
	defer e.mu.Unlock()
	for i, m := range members {
		if s.Members[i].Program == "etcd" {
			s.Members[i].Refused = e.refused[m.ID]
		}
	}
	s.Hashes = e.compared
	return s
}

// identify names a member's program. A Pando without v3 keys answers as etcd 2.3 does.
func (p Program) identify(m store.Member) (name, version string) {
	_, told, inFact := strings.Cut(p.Server, InFactPando)
	switch {
	case p.Pando != "":
		return "pando", p.Pando
	case inFact:
		version, _, _ = strings.Cut(told, ":")
		return "pando", version
	case p.Server == "":
		return "", ""
	case compat.IsPando(m) && !p.IsEtcd3():
		return "pando", ""
	}
	return "etcd", p.Server
}

// Finish removes the migration flag. Every member has to answer as Pando, and to have said so
// in the log. Members that are starting are given some time. A stopped move has no flag, but
// Finish fails for as long as its limits apply.
func (g *Migration) Finish(ctx context.Context) error {
	if err := g.m.ReadBarrier(ctx); err != nil {
		return err
	}
	if !g.cluster.Migrating() && g.cluster.Etcd3() == "" {
		return nil
	}
	const pause = 50 * time.Millisecond
	for deadline := time.Now().Add(g.m.RequestTimeout() / 2); ; {
		reasons, starting := g.obstacles(ctx)
		if len(reasons) == 0 {
			break
		}
		if starting < len(reasons) || time.Now().After(deadline) || !wait.Sleep(ctx, pause) {
			return outcome.New(outcome.Conflict, strings.Join(reasons, "; ")+": every member has to run Pando, or be removed")
		}
	}
	result, err := g.m.Do(ctx, store.UnmarkBesideEtcd3())
	if err == nil && result.Err == nil {
		g.log.Info("the move from etcd is finished: only Pando may be a member from now on")
	}
	return err
}

// obstacles describes the members that keep the flag from ending, and counts those that are starting.
func (g *Migration) obstacles(ctx context.Context) (reasons []string, starting int) {
	members := g.m.View().Members()
	for _, s := range g.status(ctx).Members {
		i := slices.IndexFunc(members, func(m store.Member) bool { return strconv.FormatUint(m.ID, 16) == s.ID })
		switch {
		case i < 0:
			reasons = append(reasons, "member "+s.ID+" has just been added")
		case s.Program == "":
			reasons = append(reasons, "member "+describe(members[i])+" does not answer")
		case s.Program != "pando":
			reasons = append(reasons, "member "+describe(members[i])+" runs etcd "+s.Version)
		case !compat.IsPando(members[i]):
			reasons = append(reasons, "member "+describe(members[i])+" is still starting")
			starting++
		}
	}
	return reasons, starting
}
