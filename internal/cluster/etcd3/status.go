package etcd3

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/store"
)

// Status is the answer of GET /v2/migration.
type Status struct {
	// BesideEtcd says that the cluster has the mark: etcd members may take part.
	BesideEtcd     bool           `json:"besideEtcd"`
	ClusterVersion string         `json:"clusterVersion"`
	Members        []MemberStatus `json:"members"`
	Hashes         Comparison     `json:"hashes"`
}

// MemberStatus says what a member runs.
type MemberStatus struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Program string `json:"program"` // "pando", "etcd", or "" if it does not answer
	Version string `json:"version,omitempty"`
	Learner bool   `json:"learner,omitempty"`
	Leader  bool   `json:"leader,omitempty"`
	Refused string `json:"refused,omitempty"` // why this member keeps it out
}

// Roles say who is who in the cluster.
type Roles struct {
	Self, Leader uint64
	Learners     []uint64
	Pando        string // the version of this member
}

// Status asks all members what they run now.
func (e *Etcd3) Status(ctx context.Context, r Roles) Status {
	v := e.o.Store.View()
	members := v.Members()
	s := Status{BesideEtcd: e.Live(), ClusterVersion: v.ClusterVersion(), Members: make([]MemberStatus, len(members))}
	each(members, func(i int, m store.Member) {
		p := Program{Pando: r.Pando}
		if m.ID != r.Self {
			p, _ = e.ask(ctx, m.PeerURLs...) // without an answer there is no program
		}
		s.Members[i] = MemberStatus{
			ID: strconv.FormatUint(m.ID, 16), Name: m.Name, Learner: slices.Contains(r.Learners, m.ID), Leader: m.ID == r.Leader,
		}
		s.Members[i].Program, s.Members[i].Version = p.identify(m)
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
	case m.Pando != store.LevelEtcd && !p.IsEtcd3():
		return "pando", ""
	}
	return "etcd", p.Server
}

// MayFinish returns why the mark cannot end yet: every member has to answer as Pando, and to have
// said so in the log. It waits for members that are starting, as long as patience lasts.
func (e *Etcd3) MayFinish(ctx context.Context, r Roles, patience time.Duration) error {
	const pause = 50 * time.Millisecond
	for deadline := time.Now().Add(patience); ; {
		reasons, starting := e.obstacles(ctx, r)
		if len(reasons) == 0 {
			return nil
		}
		if starting < len(reasons) || time.Now().After(deadline) {
			return fmt.Errorf("%s: every member has to run Pando, or be removed", strings.Join(reasons, "; "))
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// obstacles describes the members that keep the mark from ending, and counts those that are starting.
func (e *Etcd3) obstacles(ctx context.Context, r Roles) (reasons []string, starting int) {
	members := e.o.Store.View().Members()
	for _, s := range e.Status(ctx, r).Members {
		i := slices.IndexFunc(members, func(m store.Member) bool { return strconv.FormatUint(m.ID, 16) == s.ID })
		switch {
		case i < 0:
			reasons = append(reasons, "member "+s.ID+" has just been added")
		case s.Program == "":
			reasons = append(reasons, "member "+describe(members[i])+" does not answer")
		case s.Program != "pando":
			reasons = append(reasons, "member "+describe(members[i])+" runs etcd "+s.Version)
		case members[i].Pando == store.LevelEtcd:
			reasons = append(reasons, "member "+describe(members[i])+" is still starting")
			starting++
		}
	}
	return reasons, starting
}
