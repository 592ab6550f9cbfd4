package rules

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"pando/internal/network/peer"
)

// Cluster is what a leader knows, after a linearizable read.
type Cluster struct {
	Status    // its own
	Removed   func(id uint64) bool
	Vacancies []Vacancy
	// Answering are the members whose raft messages arrive.
	Answering []uint64
	// Answers have just come from the peer URLs of the members and of the vacancies.
	Answers []Status
	// Older are the members whose records are those of etcd or of an earlier release.
	Older []uint64
	// Disputed says that members differ, and that the leader's data may not be the right or the whole one.
	Disputed bool
	// Destination is that of the request, if its token is valid. Answers covers it.
	Destination []string
	Now         time.Time
}

// startTime is how long a silent successor holds up other repairs.
const startTime = 5 * time.Second

// Digest identifies a request without giving it away. Members of different releases compare it, so
// the hashed text never changes, whatever becomes of the type.
func (r Request) Digest() string {
	secret := strings.Replace(fmt.Sprintf("%#v", r.Secret), "byte", "uint8", 1)
	text := fmt.Appendf(nil, "rules.Request{Cluster:%#x, Mark:%q, Old:%#x, New:%#x, Name:%q, "+
		"PeerURLs:%#v, Empty:%t, Voting:%t, Destination:%#v, Secret:%s}",
		r.Cluster, r.Mark, r.Old, r.New, r.Name, r.PeerURLs, r.Empty, r.Voting, r.Destination, secret)
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// Judge says whether the leader replaces a member. It believes a request only if the process at that
// member's peer URLs shows its digest. The first case that holds counts.
func Judge(c Cluster, r Request) Ruling {
	if !c.belongsTo(r.Cluster, r.Mark) {
		return Refuse.Because("its data is that of another cluster, or of another founding of this one")
	}
	listed, old := c.seatOf(r)
	running := slices.ContainsFunc(c.Answers, func(s Status) bool { return c.runs(s, listed) })
	moves := c.movesAway(r, listed, old)
	if moves {
		old.PeerURLs = c.Destination
	}
	switch {
	case running && (moves || c.Removed(r.Old)):
		return Refuse.Because("it is a copy of %s, which is running", old)
	case old.ID == 0 && c.Removed(r.Old), c.Removed(r.New):
		return Refuse.Because("it was removed from the cluster")
	case old.ID == 0:
		return Refuse.Because("its cluster has no such member at %s: `pando member add` adds one", strings.Join(r.PeerURLs, ","))
	case r.Old == 0 && !agree(old.Name, r.Name):
		return Refuse.Because("its peer URLs are those of %s: to take that place, start with --name %s", old, old.Name)
	case !c.asksAt(old.PeerURLs, r):
		return Unreached.Because("the leader does not reach this process at %s", strings.Join(old.PeerURLs, ","))
	case r.Mark != c.Mark && r.Mark != "":
		return Wait.Because("the leader does not know yet which founding its cluster is of")
	case listed == r.New: // the answer was lost
		listed = 0
	}
	if objection := c.objection(r, listed, old); objection.Action != "" {
		return objection
	}
	return Ruling{Action: Replace, Remove: listed, Vacancy: Vacancy{old, r.New, c.Now}}
}

// movesAway reports whether a member asks from new peer URLs that it may have.
func (c Cluster) movesAway(r Request, listed uint64, old peer.Member) bool {
	taken := func(m peer.Member) bool {
		return m.ID != listed && slices.ContainsFunc(m.PeerURLs, func(url string) bool { return slices.Contains(c.Destination, url) })
	}
	return !c.asksAt(old.PeerURLs, r) && c.asksAt(c.Destination, r) && agree(old.Name, r.Name) && !slices.ContainsFunc(c.Members, taken)
}

// objection says why the cluster cannot spare a member now. It is zero if it can.
func (c Cluster) objection(r Request, listed uint64, old peer.Member) Ruling {
	for _, m := range c.Members {
		older := func(s Status) bool { return s.Older && s.Cluster == c.Cluster && slices.Contains(m.PeerURLs, s.At) }
		back := slices.Contains(c.Answering, m.ID) || slices.ContainsFunc(c.Answers, func(s Status) bool { return c.runs(s, m.ID) })
		switch was := slices.Contains(c.Older, m.ID); {
		case m.ID == listed:
		case slices.ContainsFunc(c.Answers, older), was && !back:
			return WithoutRepair.Because("%s runs etcd or an earlier release, which cannot repair a member", m)
		case was:
			return Wait.Because("%s ran etcd or an earlier release, and has not published its new version yet", m)
		}
	}
	twin := func(s Status) bool { return c.runs(s, listed) && s.Asks != r.Digest() }
	if slices.ContainsFunc(c.Answers, twin) || !r.Voting && slices.Contains(c.Answering, listed) {
		return Wait.Because("something still answers as member %x", listed)
	}
	if c.Disputed && !r.Empty || listed == c.Member {
		return Wait.Because("the members differ, and nothing shows yet that the leader has the right data")
	}
	if missing, quorum := c.quorumWithout(listed); !quorum {
		return Wait.Because("the other voters are no quorum without this member. Missing: %v", missing)
	}
	for _, v := range c.Vacancies {
		underWay := c.Now.Sub(v.Since).Abs() < startTime || slices.Contains(c.Answering, v.New)
		if v.Old.ID != old.ID && c.isOpen(v) && underWay {
			return Wait.Because("the repair of %s comes first", v.Old)
		}
	}
	return Ruling{}
}

// seatOf finds the place that a request is about. listed is the member that has it now, if any, and old
// the one that had it before the repair. They differ if an earlier attempt was cut short.
func (c Cluster) seatOf(r Request) (listed uint64, old peer.Member) {
	here := func(m peer.Member) bool { return m.IsAt(r.PeerURLs) || c.asksAt(m.PeerURLs, r) }
	for _, m := range c.Members {
		if m.ID == r.Old || (r.Old == 0 || c.Removed(r.Old)) && here(m) {
			listed, old = m.ID, m
		}
	}
	for _, v := range c.Vacancies {
		if c.isOpen(v) && here(v.Old) && old.Name == "" && (listed == 0 || old.IsAt(v.Old.PeerURLs)) {
			return listed, v.Old
		}
	}
	if c.Removed(r.Old) && listed != c.heirOf(r.Old) {
		return 0, peer.Member{}
	}
	return listed, old
}

// isOpen reports whether a repair has removed a member, and its successor is still expected.
func (c Cluster) isOpen(v Vacancy) bool {
	arrived := slices.ContainsFunc(c.Members, func(m peer.Member) bool { return m.ID == v.New && m.Name != "" })
	return c.Removed(v.Old.ID) && !c.Removed(v.New) && !arrived
}

func (c Cluster) asksAt(urls []string, r Request) bool {
	digest := r.Digest()
	return slices.ContainsFunc(c.Answers, func(s Status) bool { return s.Asks == digest && slices.Contains(urls, s.At) })
}

// runs reports whether an answer is that of a member of this cluster.
func (s Status) runs(answer Status, id uint64) bool {
	return id != 0 && answer.Member == id && answer.belongsTo(s.Cluster, s.Mark)
}

// quorumWithout reports whether most voters answer, if one member counts as silent.
func (c Cluster) quorumWithout(id uint64) (missing []peer.Member, quorum bool) {
	all, there := voters(c.Members), 0
	for _, m := range all {
		answers := slices.ContainsFunc(c.Answers, func(s Status) bool { return c.runs(s, m.ID) })
		switch {
		case m.ID == id:
		case m.ID == c.Member, answers && slices.Contains(c.Answering, m.ID):
			there++
		default:
			missing = append(missing, m)
		}
	}
	return missing, there > len(all)/2
}

// LeadsWithout reports whether the members' answers show a leader, and a quorum without one member.
func LeadsWithout(cluster, id uint64, answers []Status) bool {
	c := Cluster{Answers: answers}
	for _, s := range answers {
		c.Answering = append(c.Answering, s.Member)
		if s.Leads && s.Cluster == cluster {
			c.Status = s
		}
	}
	_, quorum := c.quorumWithout(id)
	return c.Leads && quorum
}
