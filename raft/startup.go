package raft

import "go.uber.org/zap"

// leaderPatience is how many election timeouts a restarted member waits for a leader before it shows
// its own state. That state may be older than what the member showed before it stopped, because its
// stored commit index may lag behind. An election by etcd 2.3's rules takes one or two timeouts.
const leaderPatience = 3

// startup is what the loop knows from its start until Ready.
type startup struct {
	campaign  bool       // a lone member has yet to campaign at once
	firstRead chan error // answered when what a leader has committed was applied here
	lastHope  uint64     // the last tick at which the member was on its way to catching up
	sawLeader bool       // in this run, so the cluster may be ahead of this member
	replayed  bool
	ownState  bool // the member had caught up before this start; set when the log is replayed
	ready     bool
}

// beginFirstRead asks what the cluster has committed. The member has caught up when that is applied.
func (l *loop) beginFirstRead() {
	l.startup.firstRead = make(chan error, 1)
	if err := l.n.reads.put(l.startup.firstRead); err != nil {
		l.startup.firstRead <- err
	}
}

// campaignIfLone makes a lone member leader at once instead of after an election timeout. It waits
// for the replay, because the library does not campaign while a membership change is to be applied.
func (l *loop) campaignIfLone() {
	if !l.startup.campaign || l.replaying() || l.compat.switching {
		return
	}
	l.startup.campaign = false
	if !l.election.leadsAlone() {
		return
	}
	if err := l.rn.Campaign(); err != nil {
		l.log.Warn("cannot campaign at once", zap.Error(err))
	}
}

// checkReady closes Node.Replayed and Node.Ready when their time has come.
func (l *loop) checkReady() {
	s := &l.startup
	if s.ready {
		return
	}
	if l.replaying() || l.catchingUp() {
		s.lastHope = l.liveness.ticks
	}
	if l.replaying() {
		return
	}
	if !s.replayed {
		s.ownState = l.replayTo > 0 && l.caughtUpBefore()
	}
	s.ready = l.caughtUp() || l.showsOwnState()
	if !s.replayed && (s.ready || !l.election.leadsAlone()) {
		s.replayed = true
		close(l.n.replayed)
		l.failIfUnfit()
	}
	if s.ready {
		close(l.n.ready)
	}
}

// catchingUp reports whether this member can expect to catch up: it has seen a leader, and its disk
// has room for entries. If that leader falls silent, the cause may be only this member's link.
func (l *loop) catchingUp() bool { return l.startup.sawLeader && l.toDisk.noSpace == nil }

// caughtUpBefore reports whether the replayed state is one that this member could show to clients.
func (l *loop) caughtUpBefore() bool {
	if l.cfg.CaughtUpBefore != nil {
		return l.cfg.CaughtUpBefore(l.self)
	}
	return l.appliedTerm > 1 // the first members are added in term 1, without a leader
}

// showsOwnState reports whether the member gives up waiting, and shows the state that it has. A
// member that has never caught up has nothing to show. The only voter needs no leader, so it gives
// up only if its disk is too full to store its own vote.
func (l *loop) showsOwnState() bool {
	if l.liveness.timeoutsSince(l.startup.lastHope) < leaderPatience {
		return false
	}
	if l.election.leadsAlone() {
		return l.toDisk.noSpace != nil
	}
	connecting := l.cfg.Connecting != nil && l.cfg.Connecting()
	return l.startup.ownState && !connecting
}

// caughtUp reports whether this member has applied everything that was committed when it started.
func (l *loop) caughtUp() bool {
	if l.leadership.ownTerm || l.election.leadsAlone() {
		return l.leadership.ownTerm
	}
	select {
	case err := <-l.startup.firstRead:
		if err != nil { // beside etcd 2.3 a read is an entry, which can be refused
			l.beginFirstRead()
		}
		return err == nil
	default:
		return false
	}
}

// failIfUnfit waits for the end of the replay: the caller needs the members in the log to look
// for the cause. Until then the member takes no message.
func (l *loop) failIfUnfit() {
	if l.logChecks.unfit != nil && l.startup.replayed {
		l.n.fail(l.logChecks.unfit)
	}
}
