package raft

import (
	"time"

	"go.uber.org/zap"
)

// startup is what the loop knows from its start until Ready.
type startup struct {
	campaign  bool       // a lone member has yet to campaign at once
	deadline  time.Time  // when it is no longer waited for a leader
	firstRead chan error // answered when what a leader has committed was applied here
	replayed  bool
	ready     bool
}

// campaignIfLone makes a lone member leader at once instead of after an election timeout. It waits
// for the replay, because the library does not campaign while a membership change is to be applied.
func (l *loop) campaignIfLone() {
	if !l.startup.campaign || l.replaying() || l.compat.switching {
		return
	}
	l.startup.campaign = false
	if !l.lone() {
		return
	}
	if err := l.rn.Campaign(); err != nil {
		l.log.Warn("cannot campaign at once", zap.Error(err))
	}
}

// checkReady closes Node.Replayed and Node.Ready when their time has come.
func (l *loop) checkReady() {
	if l.startup.ready || l.replaying() {
		return
	}
	if l.leadership.ownTerm || !l.lone() && l.caughtUp() || (!l.lone() || l.toDisk.noSpace != nil) && l.patienceEnds() {
		l.startup.ready = true
		close(l.n.ready)
	}
	if !l.startup.replayed && (l.startup.ready || !l.lone()) {
		l.startup.replayed = true
		close(l.n.replayed)
		l.failIfUnfit()
	}
}

// leaderPatience is how many election timeouts a member waits for a leader before it shows its own
// state. That may be older than what it has shown before it was stopped: its stored commit index
// may lag behind. An election by etcd 2.3's rules takes one or two timeouts. A lone member waits
// only if its disk is too full to store its own vote.
const leaderPatience = 3

// patienceEnds reports whether that time is over. A member that joins has no state to show.
func (l *loop) patienceEnds() bool {
	return l.applied > 0 && l.cfg.env.now().After(l.startup.deadline)
}

// caughtUp reports whether this member has applied everything that the leader had committed when it
// was first asked.
func (l *loop) caughtUp() bool {
	select {
	case err := <-l.startup.firstRead:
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
