package peerconn

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/logging"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

// Pando 1.0 does not survive some entries that this release proposes. So no message of raft passes
// to or from a member that runs 1.0. To raft that is a partition, and the other members continue.
//
// Only a member whose record has the level of 1.0 is in doubt. That member may have been upgraded
// since, or the record may be a placeholder, so its messages wait until it has been asked.

// finding is the result of asking a member for its version.
type finding int

const (
	unreached finding = iota // the member has neither responded nor connected
	tooOld
	admitted
)

var versionRoute = peer.Route[peer.None, struct{ Version string }]{Path: peer.StatusPath}

var errKeptOut = errors.New("the member may run pando 1.0, and is kept out")

// admits reports whether raft's messages may pass to and from a member. If a connected member has yet
// to be asked, admits wakes AskVersions, because the member's placeholder may be newer than its connection.
func (l *Links) admits(id uint64) bool {
	if m, _ := l.m.View().Member(id); !compat.MayRunFirstRelease(m) {
		return true
	}
	found, _ := l.findings.Load(id)
	asked := found == admitted || found == tooOld
	if !asked && l.Active(id) {
		wait.Signal(l.askNow)
	}
	return found == admitted
}

// sendable returns the messages for admitted members, and reports the other messages as lost.
func (l *Links) sendable(ms []*raftpb.Message) []*raftpb.Message {
	keptOut := func(m *raftpb.Message) bool { return !l.admits(m.GetTo()) }
	if !slices.ContainsFunc(ms, keptOut) {
		return ms
	}
	var passed []*raftpb.Message
	for _, m := range ms {
		switch {
		case !keptOut(m):
			passed = append(passed, m)
		case m.GetType() == raftpb.MsgSnap:
			l.ReportSnapshot(m.GetTo(), false)
		default:
			l.ReportUnreachable(m.GetTo())
		}
	}
	return passed
}

// TooOld reports whether a member is kept out because it has said that it runs Pando 1.0.
func (l *Links) TooOld(id uint64) bool {
	found, _ := l.findings.Load(id)
	return found == tooOld
}

// AskVersions asks the members that may run Pando 1.0 for their versions, until ctx ends. It asks
// once a second, and whenever a member connects. It skips members that are not connected, because a
// call to a machine that is off would delay the other members' admission. It comes after Links.Start.
func (p *Port) AskVersions(ctx context.Context) {
	l := p.links
	for {
		var doubted []store.Member
		for _, m := range l.m.View().Members() {
			if compat.MayRunFirstRelease(m) && l.Active(m.ID) {
				doubted = append(doubted, m)
			} else {
				l.findings.Delete(m.ID)
			}
		}
		peer.Each(doubted, func(m store.Member) peer.None {
			l.note(m.ID, p.askVersion(ctx, m.ID))
			return peer.None{}
		})
		select {
		case <-l.askNow:
		case <-time.After(wait.UntilBeat(time.Second)):
		case <-ctx.Done():
			return
		}
	}
}

// askVersion admits etcd, which lacks the route, and a connected member that does not respond.
func (p *Port) askVersion(ctx context.Context, id uint64) finding {
	status, err := versionRoute.Call(ctx, p, id, peer.DialTimeout(p.links.m.Config.Election), peer.None{})
	switch {
	case err == nil && strings.HasPrefix(status.Version, "1.0."):
		return tooOld
	case ctx.Err() != nil: // this member stops
		return unreached
	case err == nil, p.links.Active(id):
		return admitted
	}
	return unreached
}

// note stores a finding, and logs the remedy if the member has just turned out to be too old.
func (l *Links) note(id uint64, found finding) {
	before, _ := l.findings.Swap(id, found)
	if found == tooOld && before != tooOld {
		l.m.Log.Warn(l.Name(id)+" runs pando 1.0, which cannot work in one cluster with this release",
			logging.Advice("This member ignores it until you upgrade it (docs/reference/older-versions.md)"))
	}
}
