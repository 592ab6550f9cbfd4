package rules

import (
	"fmt"
	"slices"

	"pando/internal/network/peer"
)

// heirOf returns the listed member that repairs have put in the place of an ID, or 0.
func (s Status) heirOf(id uint64) uint64 {
	for range len(s.Successors) {
		if id = s.Successors[id]; slices.ContainsFunc(s.Members, func(m peer.Member) bool { return m.ID == id }) {
			return id
		}
	}
	return 0
}

// Superseded reports whether a removed member has reason to ask for a repair: no operator has removed
// it but an earlier repair, and its successor does not run.
func Superseded(own Status, answers []Status) bool {
	return slices.ContainsFunc(answers, func(s Status) bool {
		heir := s.heirOf(own.Member)
		runs := func(other Status) bool { return s.runs(other, heir) }
		return s.belongsTo(own.Cluster, own.Mark) && heir != 0 && !slices.ContainsFunc(answers, runs)
	})
}

// Stalemate says what a cluster waits for if only quarantined voters have its last entries, or "".
func Stalemate(own Status, answers []Status) string {
	var quarantined, silent []peer.Member
	var best peer.Member
	var newest, sound uint64 // the last applied entries of both kinds of voters
	answers = append([]Status{own}, answers...)
	for _, m := range voters(own.Members) {
		switch i := slices.IndexFunc(answers, func(s Status) bool { return own.runs(s, m.ID) }); {
		case i < 0:
			silent = append(silent, m)
		case answers[i].Quarantined:
			quarantined, newest = append(quarantined, m), max(newest, answers[i].Applied)
		case answers[i].Leads:
			return ""
		case answers[i].Applied > sound:
			best, sound = m, answers[i].Applied
		}
	}
	if sound == 0 || sound >= newest {
		return ""
	}
	cure := "If this lasts"
	if len(silent) > 0 {
		cure = fmt.Sprintf("Start %v. If that is not possible", silent)
	}
	return fmt.Sprintf("the cluster waits for a sound member that can lead: %s has stopped at entry %d, and the quarantined %v "+
		"cannot give it a snapshot. %s, stop all members and keep their directories. Then run `pando recover` on %s, "+
		"which gives up the later writes", best, sound, quarantined, cure, best.Name)
}

// lostQuorum reports whether so many voters wait for a repair that the rest can never elect a leader.
func (a Applicant) lostQuorum(answers []Status) bool {
	waits := func(m peer.Member) bool {
		return m.ID == a.Old || m.IsAt(a.PeerURLs) ||
			slices.ContainsFunc(answers, func(s Status) bool { return s.Member == 0 && slices.Contains(m.PeerURLs, s.At) })
	}
	return slices.ContainsFunc(answers, func(s Status) bool {
		all := len(voters(s.Members))
		return s.belongsTo(a.Cluster, a.Mark) && all > 0 && len(slices.DeleteFunc(voters(s.Members), waits)) <= all/2
	})
}
