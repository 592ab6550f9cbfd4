package rollcall

import (
	"time"

	"pando/internal/network/peer"
)

// A machine may be reverted to an image from a time when its member was the only voter. That member
// elects itself, and refuses the later members as strangers. But an operator may also go back to such
// an image on purpose, and abandon those members. So the member exits only soon after its start, and
// only for a cluster that has a leader and a longer log. A server that is not established yet gives way
// to any member of its cluster.

// oldCopyWindow is how long after the replay of its log a sole voter may exit as an old copy.
const oldCopyWindow = time.Minute

// mayBeOldCopy reports whether this server has recently resumed as a sole voter, without being forced.
func (e *EarlierClusterWatch) mayBeOldCopy() bool {
	s := e.start
	switch {
	case s.Empty, s.Mark.FoundedAlone(), s.Mark.Blank():
		return false
	case s.Config.ForceNewCluster, s.Journal.KeepsFounding(e.markAtStart):
		return false
	}
	return votesAlone(e.member) && time.Since(e.replayed) < oldCopyWindow
}

// isOutdatedBy reports whether a reply comes from this server's own cluster, which has continued
// without this server.
func (e *EarlierClusterWatch) isOutdatedBy(r peer.Reply) bool {
	switch self := e.member.Status(); {
	case r.Cluster != self.ClusterID:
		return false
	case e.markAtStart != "" && r.Mark != e.markAtStart:
		return false
	case r.Leader == 0, r.Leader == self.MemberID:
		return false
	}
	return r.Applied > e.start.LastEntry
}
