package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// Pre-vote and the check of the quorum are fixed when a RawNode is made. So other rules need a new one,
// over the same storage. A follower makes it at once. A leader that falls back to etcd2Rules hands over
// first. A leader that gains fullRules stays, and the loop does what its RawNode leaves out: it ignores
// candidates, and steps down without a quorum. So a new cluster has one election.

// wantedRules are the rules that the RawNode should be made for.
func (l *loop) wantedRules() ruleSet {
	if l.liveness.ticks < l.election.etcdSuspected {
		return etcd2Rules
	}
	return l.compat.agreed
}

// learnRules notes the rules as of the last published batch.
func (l *loop) learnRules(p published) {
	c := &l.compat
	switch {
	case p.rules > c.agreed && p.levels.besideEtcd3():
	case p.rules > c.agreed:
		l.log.Info("all members run Pando: pre-vote and learners are on")
	case p.rules < c.agreed:
		l.log.Info("a member may not run Pando: pre-vote and learners are off, as in etcd 2.3")
	}
	c.agreed, c.levels, c.etcd3 = p.rules, p.levels, p.levels.besideEtcd3()
}

// switchRules makes a new RawNode if the rules have changed and nothing is under way. It waits for
// the end of the replay, because rules come and go in it, and for a full or stuck disk, because
// nothing comes to rest before.
func (l *loop) switchRules() {
	c := &l.compat
	wanted := l.wantedRules()
	stays := c.built < wanted && l.leading && !l.leadership.outOfTouch
	c.inForce = c.built
	if stays {
		c.inForce = wanted
	}
	if c.inForce == wanted || l.replaying() || l.toDisk.noSpace != nil || l.toDisk.stuck(&l.liveness) {
		c.switching, c.nextOffer = false, 0
		return
	}
	l.handleReadies() // what it has said is not lost with it: entries, and a commit index that covers them
	led := l.leading
	if led && wanted < c.built && !l.offerBeforeSwitch() {
		return
	}
	c.switching = true
	if !l.idle() {
		return
	}
	if err := l.renewRawNode(); err != nil {
		l.n.fail(err)
		return
	}
	if led { // there is nobody to hand over to, and nobody who would refuse
		if err := l.election.campaign(); err != nil {
			l.log.Debug("cannot campaign under the other rules", zap.Error(err))
		}
	}
}

// maxOffers is how often a leader tries to hand over before it changes its rules without that,
// which leaves the others to elect a leader (a count). Nothing is proposed while it tries.
const maxOffers = 2

// offerBeforeSwitch hands over the leadership before the rules change. It waits for two ticks, so
// that the others know the new rules. It returns true if no member can take over.
func (l *loop) offerBeforeSwitch() bool {
	c := &l.compat
	switch now := l.liveness.ticks; {
	case c.nextOffer == 0:
		c.nextOffer, c.offers = now+2, 0
	case now >= c.nextOffer && c.offers == maxOffers:
		return true
	case now >= c.nextOffer:
		c.nextOffer = now + l.liveness.timeout
		c.offers++
		return !l.handover.transfer(c.offers - 1)
	}
	return false
}

// idle reports whether nothing is under way that needs the present RawNode, and writes what still
// waits for the disk.
func (l *loop) idle() bool {
	if l.toApplier.busy || len(l.toApplier.waiting) > 0 || len(l.toDisk.writing) > 0 || l.snapshots.incoming != nil {
		return false
	}
	if len(l.toDisk.waiting) > 0 {
		l.feedDiskNow()
		return false
	}
	return true
}

// renewRawNode makes a RawNode for the wanted rules. It follows the same leader as before.
func (l *loop) renewRawNode() error {
	if err := l.storage.SetHardState(l.rn.BasicStatus().HardState); err != nil {
		return err
	}
	rules := l.wantedRules()
	rn, err := newRawNode(*l.cfg, l.self, l.storage, l.applied, rules)
	if err != nil {
		return err
	}
	l.rn, l.lib = rn, rn
	l.fired("new RawNode")
	l.compat.inForce, l.compat.built = rules, rules
	l.compat.switching, l.compat.nextOffer = false, 0
	l.reads.askAgain()
	l.publishStatus()
	if l.leader != 0 && !l.leading {
		// The next heartbeat would say no more than this.
		return rn.Step(&raftpb.Message{
			Type: raftpb.MsgHeartbeat.Enum(), From: new(l.leader), To: new(l.self), Term: new(l.term),
		})
	}
	l.leaderChanged(&etcdraft.SoftState{RaftState: etcdraft.StateFollower})
	return nil
}
