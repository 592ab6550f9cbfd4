package rules

import (
	"cmp"
	"slices"
	"strings"

	"pando/internal/network/peer"
)

// Applicant is a member that is damaged or empty.
type Applicant struct {
	Request
	// Others has the peer URLs of each member that the settings or an earlier run name.
	Others [][]string
	// Blank is that of Status, or "" if the member must not found a cluster.
	Blank string
	// OnlyVoter says that no other member had a vote when this one last ran.
	OnlyVoter bool
}

// Next says what an applicant does about the answers of the peer ports.
func Next(a Applicant, answers []Status) Ruling {
	var leader, foreign Status
	onlyVoter := a.OnlyVoter
	for _, s := range answers {
		switch {
		case !s.belongsTo(a.Cluster, a.Mark):
			if s.Leads || s.Older {
				foreign = s
			}
			continue
		case s.Older:
			return WithoutRepair.Because("%s runs etcd or an earlier release, which cannot repair a member", s.At)
		case s.Leads && !s.belongsTo(leader.Cluster, leader.Mark):
			return Wait.Because("%s and %s lead different clusters: stop the wrong one", leader.At, s.At)
		case s.Leads:
			leader = s
		}
		for _, m := range voters(s.Members) {
			onlyVoter = onlyVoter && m.ID == a.Old
		}
	}
	switch missing := a.withoutConsent(answers); {
	case a.Blank != "" && len(missing) == 0:
		return Found.Because("no listed member has data from before")
	case leader.Leads:
		return Ruling{Action: Ask, Leader: leader.At}
	case foreign.At != "":
		return Refuse.Because("%s is in another cluster, or in another founding of this one", foreign.At)
	case onlyVoter:
		return Refuse.Because("it was the only voter")
	case a.lostQuorum(answers):
		return Wait.Because("too few members have data to elect a leader: %s. That data may be the only copy, so keep it. "+
			"Mount the disks that are missing. If they are lost, "+
			"run `pando recover` on the member that has the newest data, and `pando rejoin` on the others",
			cmp.Or(strings.Join(missing, "; "), "this member has none"))
	case a.Blank != "" && !slices.ContainsFunc(answers, func(s Status) bool { return s.Blank == "" }):
		return Wait.Because("no member leads, and a new cluster needs an answer from every member: %s", strings.Join(missing, "; "))
	default:
		return Wait.Because("no member leads: %s", strings.Join(missing, "; "))
	}
}

// withoutConsent describes the other members that do not let the applicant found a cluster.
func (a Applicant) withoutConsent(answers []Status) (missing []string) {
	hasRun := func(m peer.Member) bool { return m.Name != "" && (m.Name == a.Name || m.IsAt(a.PeerURLs)) }
	for _, urls := range a.Others {
		var s Status
		if i := slices.IndexFunc(answers, func(s Status) bool { return slices.Contains(urls, s.At) }); i >= 0 {
			s = answers[i]
		}
		switch {
		case s.At == "":
			missing = append(missing, strings.Join(urls, ",")+" does not answer")
		case a.Blank != "" && s.Blank != "":
		case s.Member == 0:
			missing = append(missing, s.At+" waits for a repair")
		case !slices.Contains(s.FoundedOn, a.Blank) || slices.ContainsFunc(s.Members, hasRun):
			missing = append(missing, s.At+" has data")
		}
	}
	return missing
}
