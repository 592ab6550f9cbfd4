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
	diskIsFull   handicap = "full disk" // or Node.Suspend was called
	diskHangs    handicap = "hung disk"
)

// handover is a leader's progress in giving the lead away. All times are ticks.
type handover struct {
	*view

	keptUp      uint64   // when no voter was last ahead of this member's disk
	fit         uint64   // when this member last had no handicap, or kept silent
	reported    handicap // the last one in the log
	offers      int      // since then
	nextOffer   uint64
	silentUntil uint64
}

func (h *handover) leaderChanged() {
	if h.follows() {
		*h = handover{view: h.view}
	}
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
		if err := n.onLoop(ctx, func(l *loop) { begun <- l.handover.transferTo(to) }); err != nil {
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
func (h *handover) answeringVoters() (voters []peerProgress) {
	h.lib.WithProgress(func(id uint64, typ etcdraft.ProgressType, pr tracker.Progress) {
		if typ == etcdraft.ProgressTypePeer && id != h.self && !h.liveness.silent(id) {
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
func (h *handover) transfer(attempt int) bool { return h.transferAmong(h.answeringVoters(), attempt) }

// transferTo is transfer to one member, or to any if id is 0.
func (h *handover) transferTo(id uint64) bool {
	unwanted := func(p peerProgress) bool { return id != 0 && p.id != id }
	return h.transferAmong(slices.DeleteFunc(h.answeringVoters(), unwanted), 0)
}

func (h *handover) transferAmong(voters []peerProgress, attempt int) bool {
	voters = slices.DeleteFunc(voters, h.cannotTakeOver)
	if !h.leading || len(voters) == 0 {
		return false
	}
	h.lib.TransferLeader(voters[attempt%len(voters)].id)
	return true
}

func (h *handover) cannotTakeOver(p peerProgress) bool { return !h.canTakeOver(p.id) }

// offer begins to hand over, unless an earlier offer still stands.
func (h *handover) offer() { h.offerTo(h.answeringVoters()) }

// offerTo offers the lead to the next of some voters. The library takes no proposals until it gives
// an offer up, after an election timeout. One more tick lets those through that have waited.
func (h *handover) offerTo(voters []peerProgress) {
	if h.liveness.ticks < h.nextOffer {
		return
	}
	begun := h.transferAmong(voters, h.offers)
	if begun {
		h.offers++
		h.nextOffer = h.liveness.ticks + h.liveness.timeout + 1
	}
}

// votersAhead returns the voters that have acknowledged more than this member's disk holds.
func (h *handover) votersAhead() []peerProgress {
	stored := h.storage.end().index
	return slices.DeleteFunc(h.answeringVoters(), func(p peerProgress) bool { return p.match <= stored })
}

// handicap returns why this member should stop leading. A disk hangs only by comparison: if no voter
// is ahead of it during most of one long write, all disks are slow, and no leader would do better.
func (h *handover) handicap() handicap {
	switch {
	case !h.leading || h.lone():
		return ""
	case h.toDisk.stuck(&h.liveness) && h.liveness.timeoutsSince(h.keptUp) >= stuckTimeouts-1:
		return diskHangs
	case h.cfg.Roster.Quarantined():
		return inQuarantine
	case h.toDisk.noSpace != nil:
		return diskIsFull
	}
	return ""
}

// explain tells a full disk from the other reasons for which the log takes no entries.
func (h *handover) explain(why handicap) string {
	if why == diskIsFull {
		return h.toDisk.noSpace.Error()
	}
	return string(why)
}

// stepAside gives the lead away while this leader has a handicap. Each tick calls it.
func (h *handover) stepAside() {
	if !h.leading || !h.toDisk.busy || len(h.votersAhead()) == 0 {
		h.keptUp = h.liveness.ticks
	}
	why := h.handicap()
	if why == "" || h.keepsSilent() {
		h.fit, h.reported = h.liveness.ticks, why
		return
	}
	if why != h.reported {
		h.reported, h.offers = why, 0
		h.fired(string(why))
		h.log.Warn("handing the leadership over to another member", zap.String("reason", h.explain(why)))
	}
	voters := h.answeringVoters()
	if why == diskHangs {
		voters = h.votersAhead()
	}
	// Voters that refuse the offers of a full leader are full too. It then stays, and serves reads.
	electionHelps := why != diskIsFull || slices.ContainsFunc(voters, h.cannotTakeOver)
	if electionHelps && h.liveness.timeoutsSince(h.fit) >= offerTimeouts {
		h.fired("silence")
		h.log.Warn("no member has taken over: stopping the heartbeats, so that the others elect a leader")
		h.fallSilent()
		return
	}
	h.offerTo(voters)
}

// fallSilent stops this member's heartbeats, appends and campaigns, until it follows another leader
// or the others have had their time.
func (h *handover) fallSilent() {
	h.silentUntil = h.liveness.ticks + silentTimeouts*h.liveness.timeout
}

func (h *handover) keepsSilent() bool { return h.liveness.ticks < h.silentUntil }

// hasSuccessor reports whether there is a voter to hand the leadership to.
func (h *handover) hasSuccessor() bool { return slices.ContainsFunc(h.conf.GetVoters(), h.canTakeOver) }

// pauseTimeouts is for how many election timeouts heartbeats pause, and then resume.
const pauseTimeouts = 4

// pausesHeartbeats reports whether a member that has stopped answering is left alone for now. Under
// etcd2Rules no leader steps down for lack of a quorum, so one that can send but not receive would keep
// the others from electing another.
func (h *handover) pausesHeartbeats(to uint64) bool {
	if !h.leadership.outOfTouch || h.compat.preVote() {
		return false
	}
	last, ever := h.liveness.heard[to]
	return ever && h.liveness.timeoutsSince(last)%(2*pauseTimeouts) >= pauseTimeouts
}
