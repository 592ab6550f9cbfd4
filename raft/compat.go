package raft

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// etcd 2.3 has no pre-vote, no check of the quorum, no learners, no handing over of the leadership
// and no reads that ask the leader. A cluster with etcd members, or with members that may be etcd,
// does without them: it keeps to etcd2Rules. If all voters are Pando, it has fullRules. The rules follow
// from the log alone, so they are the same on every member at each index and known before any peer
// answers.
//
// etcd 3 has all of that, so it allows fullRules. But it takes proposals as etcd 2.3 does, and
// Pando's own promotion of a learner would end it. etcd 3.2 and 3.3 lack only learners, so the
// caller must add none beside those versions.

// Levels are the levels that members have published, by ID. A member that is missing is etcd, or
// has not published anything yet. The map is never changed after it was returned.
type Levels map[uint64]int

// MaybeEtcd3 is the level of a member that may be an etcd 3.2 to 3.5.
const MaybeEtcd3 = -1

// levelChecked is the level from which a member checks the conditions of forwarded proposals, and can
// apply the demotion of a voter. Package store defines the levels.
const levelChecked = 3

// ruleSet is which parts of raft a cluster uses. Node.Level and Status.Rules have its number.
type ruleSet int

const (
	etcd2Rules ruleSet = iota // a voter may be etcd 2.3
	fullRules                 // all voters are Pando or etcd 3
)

// rulesFor returns the rules of a cluster with these voters. A lone Pando need not publish its level.
func rulesFor(conf *raftpb.ConfState, levels Levels, self uint64) ruleSet {
	voters := conf.GetVoters()
	if len(voters) == 1 && voters[0] == self {
		return fullRules
	}
	if len(voters) == 0 || slices.ContainsFunc(voters, func(id uint64) bool { return levels[id] == 0 }) {
		return etcd2Rules
	}
	return fullRules
}

// Level is 0 while a voter may be etcd 2.3, and otherwise 1, as of what has been applied here.
func (n *Node) Level() int { return int(n.rules.Load()) }

// compat says what can be done with the members there are, and when the rules change. Every
// condition on the kind of a member, or of the cluster, is one of its methods.
type compat struct {
	levels Levels // of the members
	etcd3  bool   // one of them is MaybeEtcd3

	agreed    ruleSet // by the applied entries
	inForce   ruleSet // at this member
	built     ruleSet // what the RawNode was made for; lower than inForce only at a leader
	switching bool    // a new RawNode is due, and nothing is begun before it is there
	nextOffer uint64  // the tick at which a leader hands over before that (again); 0 if it need not
	offers    int     // the number of tries
}

// isPando reports whether a member has published that it is.
func (c *compat) isPando(id uint64) bool { return c.levels[id] > 0 }

// besideEtcd3 reports whether a member may be an etcd 3.
func (levels Levels) besideEtcd3() bool {
	for _, level := range levels {
		if level == MaybeEtcd3 {
			return true
		}
	}
	return false
}

// stampedProposals reports whether a leader takes each forwarded batch once, and only in its term,
// so that the batch can be sent again. An etcd appends whatever it gets.
func (c *compat) stampedProposals(leader uint64) bool { return c.isPando(leader) }

// parallelChanges reports whether a leader takes several membership changes at a time and answers
// each. An etcd gets one after the other, and its answer is in the log.
func (c *compat) parallelChanges(leader uint64) bool { return c.isPando(leader) }

// takesOver reports whether a member can be handed the leadership.
func (c *compat) takesOver(id uint64) bool { return c.levels[id] != 0 }

// learners reports whether members can be added without a vote. An etcd panics over that log entry.
func (c *compat) learners() bool { return c.agreed == fullRules }

// demotions reports whether a voter can become a learner. Pando 1.0 would ignore that entry.
func (c *compat) demotions() bool {
	for _, level := range c.levels {
		if level < levelChecked {
			return false
		}
	}
	return c.learners()
}

// readIndex reports whether a read can ask the leader what is committed. Otherwise it goes through
// the log.
func (c *compat) readIndex() bool { return c.agreed == fullRules }

// preVote reports whether a member can campaign without disturbing a leader that is alive.
func (c *compat) preVote() bool { return c.inForce == fullRules }

// fewerMessages reports whether members do without messages that repeat others.
func (c *compat) fewerMessages() bool { return c.inForce == fullRules && !c.etcd3 }
