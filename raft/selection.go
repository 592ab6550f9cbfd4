package raft

import (
	"slices"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
	"go.uber.org/zap"

	"pando/internal/cluster/voters"
)

// With Config.Voting the leader chooses who votes. It tells package voters what it sees, and
// proposes the step that comes back like any other membership change, with the same checks. A step
// never waits in the queue and is not repeated after an election: it may be wrong by then.

const (
	// levelDemotion is the level from which a member can apply the demotion of a voter.
	levelDemotion = 3
	// freshTicks is how old the last answer of a replica may be when it is promoted. An election
	// timeout would be long enough to promote one that has died meanwhile.
	freshTicks = 2
	// graceTimeouts is voters.Cluster.Grace, in election timeouts.
	graceTimeouts = 5
)

// voterSelection is what a leader remembers to choose the voters.
type voterSelection struct {
	due     bool             // a tick has passed, or a change has ended
	changed uint64           // the tick at which the voters last changed
	voters  int              // their number since then
	wasLone bool             // before that, this leader was the only voter
	early   uint64           // the learner that the RawNode counts as a voter already: see countEarly
	paces   map[uint64]*pace // of the learners
}

// pace says whether a learner keeps up: it has to reach each goal within half an election timeout.
type pace struct {
	goal   uint64 // the commit index at the tick set
	set    uint64
	missed uint64 // the last tick at which it was late or silent
}

// selectsVoters reports whether the leader chooses the voters.
func (l *loop) selectsVoters() bool { return l.n.cfg.Voting != nil }

// measurePaces notes which learners keep up. Each tick calls it.
func (l *loop) measurePaces() {
	s, now := &l.selection, l.liveness.ticks
	if s.due = l.leading && l.selectsVoters(); !s.due {
		return
	}
	before, commit := s.paces, l.rn.BasicStatus().GetCommit()
	s.paces = map[uint64]*pace{}
	l.rn.WithProgress(func(id uint64, typ etcdraft.ProgressType, pr tracker.Progress) {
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
		if now-p.set > l.liveness.timeout/2 || l.liveness.silent(id) {
			p.missed = now
		}
		s.paces[id] = p
	})
}

// readyReplicas are the learners that have kept up for an election timeout, and may lead.
func (l *loop) readyReplicas() []uint64 {
	now := l.liveness.ticks
	return slices.DeleteFunc(l.readyLearners(), func(id uint64) bool {
		p := l.selection.paces[id]
		steady := p != nil && now-p.missed >= l.liveness.timeout && now-l.liveness.heard[id] <= freshTicks
		return !steady || l.n.cfg.Barred(id) || l.n.hooks.Standby(id)
	})
}

// selectVoters proposes the next step, if one is due. No other change is under way.
func (l *loop) selectVoters() {
	s := &l.selection
	if !s.due {
		return
	}
	s.due = false
	if n := len(l.conf.GetVoters()); n != s.voters {
		s.voters, s.changed, s.wasLone = n, l.liveness.ticks, s.voters == 1
	}
	if !slices.Contains(l.conf.GetVoters(), l.n.meta.NodeID) {
		l.offerLeadership() // it was elected while its own demotion was in the log
		return
	}
	if l.heardEverybody() {
		l.takeStep(voters.Next(l.n.cfg.Voting(), l.seenCluster()))
	}
}

// seenCluster describes the members for package voters.
func (l *loop) seenCluster() voters.Cluster {
	since := func(tick uint64) time.Duration {
		return time.Duration(l.liveness.ticks-max(tick, l.leadership.since)) * l.n.cfg.Heartbeat
	}
	c := voters.Cluster{Leader: l.n.meta.NodeID, Unchanged: since(l.selection.changed), Grace: graceTimeouts * l.n.cfg.Election}
	add := func(id uint64, votes, ready bool) {
		m := voters.Member{ID: id, Votes: votes, Ready: ready}
		if l.liveness.silent(id) {
			m.Silence = since(l.liveness.heard[id])
		}
		c.Members = append(c.Members, m)
	}
	for _, id := range l.conf.GetVoters() {
		add(id, true, l.canTakeOver(id))
	}
	ready := l.readyReplicas()
	for _, id := range l.conf.GetLearners() {
		if !l.n.hooks.Standby(id) {
			add(id, false, slices.Contains(ready, id))
		}
	}
	return c
}

// takeStep proposes a step, unless the rules of safe membership refuse it.
func (l *loop) takeStep(step voters.Step) {
	kind, text := AddVoter, "promoting a read replica to voter"
	switch step.Action {
	case voters.Nothing:
		return
	case voters.Demote:
		kind, text = AddLearner, "demoting a voter to read replica"
	}
	c := newChange(confChange(kind, step.Member, nil), nil)
	c.bySelection = true
	if l.tryChange(c); l.membership.current != c {
		return
	}
	l.n.log.Info(text, zap.String("member", FormatID(step.Member)), zap.String("reason", step.Reason))
	if step.Action == voters.Promote && l.selection.wasLone {
		l.countEarly(step.Member)
	}
}

// countEarly lets the third voter count from the moment its promotion is proposed. The way from one
// voter to three leads through two, and otherwise the death of the second would end it there,
// without a quorum.
//
// Two of the three overlap with both of the two, so nothing is committed that a leader of either
// membership could lack. That would not do for other promotions: a member may still believe in the
// membership before the last. Here that had this leader as its only voter, and elects nobody else.
func (l *loop) countEarly(id uint64) {
	l.selection.early = id
	l.rn.ApplyConfChange(confChange(AddVoter, id, nil))
}

// undoEarly takes that back, because another leader may drop the promotion from the log. It comes
// before the RawNode campaigns or takes a snapshot.
func (l *loop) undoEarly() {
	if id := l.selection.early; id != 0 {
		l.selection.early = 0
		l.rn.ApplyConfChange(confChange(AddLearner, id, nil))
	}
}

// promoteHeir promotes a replica so that the only voter can be removed. It reports whether there is one.
func (l *loop) promoteHeir() bool {
	ready := l.readyReplicas()
	if len(ready) > 0 {
		l.takeStep(voters.Step{Action: voters.Promote, Member: slices.Min(ready), Reason: "the only voter is to be removed"})
	}
	return len(ready) > 0
}
