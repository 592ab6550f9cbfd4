package raft

import (
	"slices"
	"time"

	"pando/internal/host"
)

// timers run out on the loop's own goroutine.
type timers struct {
	tick     *time.Timer // of the clock
	campaign *time.Timer // of the failover
	batch    *time.Timer // of the group commit
	question *time.Timer // of the pace of reads
}

func stoppedTimer() *time.Timer {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return t
}

// share makes the timers, and lets callers run the loop from now on.
func (l *loop) share() {
	l.timers.tick = time.NewTimer(l.cfg.Heartbeat)
	l.clock = newClock(l.cfg.Heartbeat, l.cfg.Election, l.cfg.env, l.timers.tick)
	l.timers.campaign = stoppedTimer()
	l.failover.timer = l.timers.campaign
	l.timers.batch = stoppedTimer()
	l.groupCommit.timer, l.groupCommit.saturated = l.timers.batch, new(host.CPUMeter).Saturated
	l.timers.question = stoppedTimer()
	l.reads.pace.timer = l.timers.question
	l.runner.shared = true
}

// serve is the loop's own goroutine.
func (l *loop) serve() {
	defer l.reads.fail()
	defer l.handBack()
	defer l.timers.tick.Stop()
	defer l.timers.campaign.Stop()
	defer l.timers.batch.Stop()
	defer l.timers.question.Stop()
	l.runAs(urgent)
	for {
		select {
		case <-l.n.wake:
			l.runAs(urgent)
		case <-l.timers.tick.C:
			l.handle(func() { l.passTicks(l.clock.ranOut(l.follows())) })
		case event := <-l.n.events:
			l.handle(func() { event(l) })
		case <-l.timers.campaign.C:
			l.handle(l.failover.campaignEarly)
		case <-l.timers.batch.C:
			l.handle(l.groupCommit.end)
		case <-l.timers.question.C:
			l.handle(l.reads.pace.endGap)
		case <-l.n.stop:
			return
		}
	}
}

// handle is for an event of the loop's own goroutine.
func (l *loop) handle(event func()) {
	l.runner.mu.Lock()
	event()
	if !l.runner.ended {
		l.round()
	}
	l.runner.mu.Unlock()
	l.runAs(urgent)
}

func (l *loop) passTicks(ticks int) {
	for range ticks {
		l.tick()
	}
}

func (l *loop) tick() {
	l.liveness.ticks++
	switch {
	case l.replaying() || l.compat.switching: // the rules are not known yet
	case !l.leading && (l.election.abstains() || l.logChecks.awaitsLongerLog()):
		l.fired("stopped timer")
	default:
		l.rn.Tick()
	}
	l.endLate()
	l.stall.watchWrites()
	l.stayInTouch()
	l.election.missLeader()
	l.election.campaignLast()
	l.logChecks.askForLogEnds()
	l.feedDiskNow()
	l.forwarding.resend()
	l.underWay.expire()
	l.membership.promoteLearner()
	l.selection.measurePaces()
	l.leaveIfRemoved()
	l.snapshots.checkTransfers(l.stall.waited > l.liveness.timeout)
	l.reads.askAgain()
	l.checkReady()
	l.noteSpace()
	l.warnIfStuck()
	l.probeDisks()
	l.handover.stepAside()
	l.snapshotIfIdle()
	l.publishStatus()
}

// handBack ends the disk and the applier, after their last work.
func (l *loop) handBack() {
	l.runner.mu.Lock()
	l.runner.ended = true
	if l.runner.toApply != nil {
		l.n.apply.work <- *l.runner.toApply
	}
	if l.runner.toWrite != nil {
		l.n.disk.work <- *l.runner.toWrite
	}
	l.runner.mu.Unlock()
	l.n.apply.mu.Lock()
	//lint:ignore SA2001 a caller that applies in the applier's place has come to an end then
	l.n.apply.mu.Unlock()
	l.membership.fail()
	l.snapshots.endTransfers()
	if l.toDisk.busy {
		if durable := <-l.n.disk.done; !durable {
			l.toDisk.waiting = nil // nothing may be written over a hole
		}
	}
	if w := l.lastWork(); len(w.messages) > 0 {
		l.n.disk.work <- w
		<-l.n.disk.done
	}
	close(l.n.disk.work)
	close(l.n.apply.work)
}

// lastWork is what is still to be written before a clean end.
func (l *loop) lastWork() diskWork {
	if !l.n.healthy() {
		return diskWork{}
	}
	if at := slices.IndexFunc(l.toDisk.waiting, hasSnapshot); at >= 0 {
		l.toDisk.waiting = l.toDisk.waiting[:at] // the leader sends it again
	}
	return diskWork{messages: l.toDisk.waiting}
}

// stayInTouch notes whether this leader has heard a quorum within one election timeout. A new
// leader gets that long to hear from everybody. Each tick calls it.
func (l *loop) stayInTouch() {
	l.leadership.outOfTouch = l.leading && l.liveness.ticks-l.leadership.since > l.liveness.timeout && l.liveness.checkQuorum(l.conf.GetVoters()) != nil
	if l.leadership.outOfTouch || l.leader == 0 {
		l.n.queue.sweep()
	}
}
