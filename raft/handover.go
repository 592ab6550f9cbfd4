package raft

import (
	"cmp"
	"context"
	"slices"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
	"go.uber.org/zap"
)

// A leader that is quarantined, or whose disk is full or hangs, offers the lead to one voter after
// another. If none takes it, the leader stops its heartbeats, and the others elect one of their own.

const (
	// offerTimeouts is for how many election timeouts it makes offers before that.
	offerTimeouts = 3
	// silentTimeouts is how many election timeouts the others get for their election.
	silentTimeouts = 6
)

// handicap is why a leader should not lead; "" if there is no such reason.
type handicap string

const (
	inQuarantine handicap = "quarantine"
	diskIsFull   handicap = "full disk"
	diskHangs    handicap = "hung disk"
)

// handover is a leader's progress in giving the lead away. All times are ticks.
type handover struct {
	keptUp      uint64 // when no voter was last ahead of this member's disk
	fit         uint64 // when this member last had no handicap, or kept silent
	reported    handicap
	offers      int // since then
	nextOffer   uint64
	silentUntil uint64
}

// HandOver gives the leadership to the voter with the longest log, if this member leads. It returns
// when another member leads, or when ctx ends. Call it before a planned stop: until there is a new
// leader, this member's vote may be needed.
func (n *Node) HandOver(ctx context.Context) error { return n.HandOverTo(ctx, 0) }

// HandOverTo is HandOver to one member, or to any if to is 0. It returns when that member, or any other, leads.
func (n *Node) HandOverTo(ctx context.Context, to uint64) error {
	leads := func(id uint64) bool { return n.Status().Leader == id }
	for led := false; leads(n.meta.NodeID) || led && leads(0); led = true {
		begun := make(chan bool, 1)
		if err := n.onLoop(ctx, func(l *loop) { begun <- l.transferTo(to) }); err != nil {
			return err
		}
		if !<-begun && leads(n.meta.NodeID) {
			return nil // there is nobody to hand it to
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		case <-n.stop:
			return ErrStopped
		}
	}
	return nil
}

// peerProgress is how far another voter's log matches this leader's.
type peerProgress struct{ id, match uint64 }

// answeringVoters returns the other voters that answer this leader, the longest log first. The
// library's RecentActive would not do: it is cleared at each check of the quorum.
func (l *loop) answeringVoters() (voters []peerProgress) {
	l.rn.WithProgress(func(id uint64, typ etcdraft.ProgressType, pr tracker.Progress) {
		if typ == etcdraft.ProgressTypePeer && id != l.n.meta.NodeID && !l.liveness.silent(id) {
			voters = append(voters, peerProgress{id, pr.Match})
		}
	})
	slices.SortFunc(voters, func(a, b peerProgress) int {
		return cmp.Or(cmp.Compare(b.match, a.match), cmp.Compare(b.id, a.id))
	})
	return voters
}

// transfer begins to hand over, and reports whether a member can take over. The first attempt, which
// is 0, goes to the voter with the longest log. Later attempts go to the others in turn.
func (l *loop) transfer(attempt int) bool { return l.transferAmong(l.answeringVoters(), attempt) }

// transferTo is transfer to one member, or to any if id is 0.
func (l *loop) transferTo(id uint64) bool {
	unwanted := func(p peerProgress) bool { return id != 0 && p.id != id }
	return l.transferAmong(slices.DeleteFunc(l.answeringVoters(), unwanted), 0)
}

func (l *loop) transferAmong(voters []peerProgress, attempt int) bool {
	voters = slices.DeleteFunc(voters, l.cannotTakeOver)
	if !l.leading || len(voters) == 0 {
		return false
	}
	l.rn.TransferLeader(voters[attempt%len(voters)].id)
	return true
}

func (l *loop) cannotTakeOver(p peerProgress) bool { return !l.canTakeOver(p.id) }

// offerLeadership begins to hand over, unless an earlier offer still stands.
func (l *loop) offerLeadership() { l.offerTo(l.answeringVoters()) }

// offerTo offers the lead to the next of some voters. The library takes no proposals until it gives
// an offer up, after an election timeout. One more tick lets those through that have waited.
func (l *loop) offerTo(voters []peerProgress) {
	h := &l.handover
	if l.liveness.ticks >= h.nextOffer && l.transferAmong(voters, h.offers) {
		h.offers++
		h.nextOffer = l.liveness.ticks + l.liveness.timeout + 1
	}
}

// votersAhead returns the voters that have acknowledged more than this member's disk holds.
func (l *loop) votersAhead() []peerProgress {
	stored := l.storage.end().index
	return slices.DeleteFunc(l.answeringVoters(), func(p peerProgress) bool { return p.match <= stored })
}

// handicap returns why this member should stop leading. A disk hangs only by comparison: if no voter
// is ahead of it during most of one long write, all disks are slow, and no leader would do better.
func (l *loop) handicap() handicap {
	switch {
	case !l.leading || l.lone():
		return ""
	case l.toDisk.stuck(&l.liveness) && l.liveness.timeoutsSince(l.handover.keptUp) >= stuckTimeouts-1:
		return diskHangs
	case l.n.cfg.Quarantined():
		return inQuarantine
	case l.toDisk.noSpace != nil:
		return diskIsFull
	}
	return ""
}

// stepAside gives the lead away while this leader has a handicap. Each tick calls it.
func (l *loop) stepAside() {
	h := &l.handover
	if !l.leading || !l.toDisk.busy || len(l.votersAhead()) == 0 {
		h.keptUp = l.liveness.ticks
	}
	why := l.handicap()
	if why == "" || l.keepsSilent() {
		h.fit, h.reported = l.liveness.ticks, why
		return
	}
	if why != h.reported {
		h.reported, h.offers = why, 0
		l.fired(string(why))
		l.n.log.Warn("handing the leadership over to another member", zap.String("reason", string(why)))
	}
	voters := l.answeringVoters()
	if why == diskHangs {
		voters = l.votersAhead()
	}
	// Voters that refuse the offers of a full leader are full too. It then stays, and serves reads.
	electionHelps := why != diskIsFull || slices.ContainsFunc(voters, l.cannotTakeOver)
	if electionHelps && l.liveness.timeoutsSince(h.fit) >= offerTimeouts {
		l.fired("silence")
		l.n.log.Warn("no member has taken over: stopping the heartbeats, so that the others elect a leader")
		l.fallSilent()
		return
	}
	l.offerTo(voters)
}

// fallSilent stops this member's heartbeats, appends and campaigns, until it follows another leader
// or the others have had their time.
func (l *loop) fallSilent() {
	l.handover.silentUntil = l.liveness.ticks + silentTimeouts*l.liveness.timeout
}

func (l *loop) keepsSilent() bool { return l.liveness.ticks < l.handover.silentUntil }
