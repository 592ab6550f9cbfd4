package raft

import (
	"slices"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"pando/raft/voters"
)

// With Config.Voting the leader chooses who votes. It tells package voters what it sees, and
// proposes the step that comes back like any other membership change, with the same checks. A step
// never waits in the queue and is not repeated after an election: it may be wrong by then.

const (
	// freshTicks is how old the last answer of a replica may be when it is promoted. An election
	// timeout would be long enough to promote one that has died meanwhile.
	freshTicks = 2
	// graceTimeouts is voters.Cluster.Grace, in election timeouts.
	graceTimeouts = 5
)

// selection is what a leader remembers to choose the voters.
type selection struct {
	*view
	handover *handover

	due     bool             // a tick has passed, or a change has ended
	changed uint64           // the tick at which the voters last changed
	voters  int              // their number since then
	paces   map[uint64]*pace // of the learners
}

// pace says whether a learner keeps up: it has to reach each goal within half an election timeout.
type pace struct {
	goal   uint64 // the commit index at the tick set
	set    uint64
	missed uint64 // the last tick at which it was late or silent
}

// enabled reports whether the leader chooses the voters.
func (s *selection) enabled() bool { return s.cfg.Voting != nil }

// reconsider has the next round look for a step.
func (s *selection) reconsider() { s.due = s.leading && s.enabled() }

// reset is called when this member does not lead.
func (s *selection) reset() {
	*s = selection{view: s.view, handover: s.handover}
}

// measurePaces notes which learners keep up. Each tick calls it.
func (s *selection) measurePaces() {
	now := s.liveness.ticks
	s.reconsider()
	if !s.due {
		return
	}
	before, commit := s.paces, s.lib.BasicStatus().GetCommit()
	s.paces = map[uint64]*pace{}
	s.lib.WithProgress(func(id uint64, typ etcdraft.ProgressType, pr tracker.Progress) {
		if typ != etcdraft.ProgressTypeLearner {
			return
		}
		p := before[id]
		if p == nil {
			p = &pace{missed: now}
		}
		if pr.Match >= p.goal {
			p.goal, p.set = commit, now
		}
		if now-p.set > s.liveness.timeout/2 || s.liveness.silent(id) {
			p.missed = now
		}
		s.paces[id] = p
	})
}

// readyReplicas are the learners that have kept up for an election timeout, and may lead.
func (s *selection) readyReplicas() []uint64 {
	now := s.liveness.ticks
	return slices.DeleteFunc(s.readyLearners(), func(id uint64) bool {
		p := s.paces[id]
		steady := p != nil && now-p.missed >= s.liveness.timeout && now-s.liveness.heard[id] <= freshTicks
		return !steady || s.cfg.Roster.Barred(id) || s.cfg.Roster.Standby(id)
	})
}

// nextStep returns the next step, if one is due. No other change is under way.
func (s *selection) nextStep() voters.Step {
	if !s.due {
		return voters.Step{}
	}
	s.due = false
	if n := len(s.conf.GetVoters()); n != s.voters {
		s.voters, s.changed = n, s.liveness.ticks
	}
	if !slices.Contains(s.conf.GetVoters(), s.self) {
		s.handover.offer() // it was elected while its own demotion was in the log
		return voters.Step{}
	}
	if !s.heardEverybody() {
		return voters.Step{}
	}
	return voters.Next(s.cfg.Voting(), s.seenCluster())
}

// seenCluster describes the members for package voters.
func (s *selection) seenCluster() voters.Cluster {
	since := func(tick uint64) time.Duration {
		return time.Duration(s.liveness.ticks-max(tick, s.leadership.since)) * s.cfg.Heartbeat
	}
	c := voters.Cluster{Leader: s.self, Unchanged: since(s.changed), Grace: graceTimeouts * s.cfg.Election}
	add := func(id uint64, votes, ready bool) {
		m := voters.Member{ID: id, Votes: votes, Site: s.cfg.Roster.Site(id), Ready: ready}
		if s.liveness.silent(id) {
			m.Silence = since(s.liveness.heard[id])
		}
		c.Members = append(c.Members, m)
	}
	for _, id := range s.conf.GetVoters() {
		add(id, true, s.canTakeOver(id))
	}
	ready := s.readyReplicas()
	for _, id := range s.conf.GetLearners() {
		if !s.cfg.Roster.Standby(id) {
			add(id, false, slices.Contains(ready, id))
		}
	}
	return c
}

// promoteLag is how many entries a learner may be behind to be taken for caught up.
const promoteLag = 512

// readyLearners are those that have caught up with this leader and have published their level.
// Without that, a learner's vote would lower the level of the cluster.
func (s *selection) readyLearners() (ready []uint64) {
	s.lib.WithProgress(func(id uint64, typ etcdraft.ProgressType, pr tracker.Progress) {
		follows := pr.State == tracker.StateReplicate && !s.liveness.silent(id) && pr.Match+promoteLag > s.applied
		if typ == etcdraft.ProgressTypeLearner && s.compat.takesOver(id) && follows {
			ready = append(ready, id)
		}
	})
	return ready
}
