package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Verdict is what Judge concludes about a cluster.
type Verdict struct {
	Healthy  bool      `json:"healthy"`
	Problems []Problem `json:"problems"` // the worst first
	// Notes deserve a look, but leave the cluster healthy.
	Notes []Problem `json:"notes"`
	// Quorum is a sentence about how many voters can be reached.
	Quorum string `json:"quorum"`
	// Uploads is left out if no member has a bucket.
	Uploads *Uploads `json:"offsite,omitempty"`
}

// MemberVerdict is what Judge concludes about a member.
type MemberVerdict struct {
	Role       string  `json:"role"`
	Health     string  `json:"health"` // in a few words
	Troubled   bool    `json:"troubled"`
	Behind     uint64  `json:"behind"`             // entries that only the leader has applied
	Append     float64 `json:"replicationSeconds"` // to acknowledge what the leader sends
	BackupLate bool    `json:"backupLate"`
}

// Problem says what is wrong, and what to do.
type Problem struct {
	Text string `json:"text"`
	Help string `json:"help"`
	Page string `json:"page"` // of the manual

	member, clue string // the member has logged the details in a warning that contains clue
}

// Uploads describes the backups to a bucket.
type Uploads struct {
	Age  *float64 `json:"ageSeconds"` // of the newest upload by any member; null before the first
	Late bool     `json:"late"`
}

// Judge replaces the verdicts on the cluster and its members. It reads only facts, so it also works
// on the overview of an earlier release.
func (c *Cluster) Judge() {
	c.Verdict = Verdict{Problems: []Problem{}, Notes: []Problem{}, Quorum: c.quorum()}
	if c.Leader == "" {
		c.report(c.viewer()+" knows no leader", c.Quorum+" Members that cannot be reached from there may still "+
			"take writes: run `pando status` on their machines.", "reference/troubleshooting.md#pandonoleader")
	}
	if c.Self != "" && c.Member(c.Self).ID == "" {
		c.report(c.Self+" has not caught up", "It is not in its own member list yet, and serves no keys. Ask another member.",
			"reference/troubleshooting.md#a-member-does-not-catch-up")
	}
	if c.viewerCannotDial() {
		c.report(c.viewer()+" cannot open connections to the other voters", "A quorum still confirms its reads, so the "+
			"fault is probably on its own side.", peerAway)
	}
	for _, alarm := range c.Raised {
		c.report("The alarm "+alarm+" is raised",
			"The v3 API takes no keys until somebody runs `ETCDCTL_API=3 etcdctl alarm disarm`, "+
				"with this cluster's --endpoints and credentials.", "reference/v3.md#alarms")
	}
	var all []trouble
	for i := range c.Members {
		all = append(all, c.judgeMember(&c.Members[i])...)
	}
	slices.SortStableFunc(all, func(a, b trouble) int { return a.rank - b.rank })
	for _, t := range slices.Concat(all, c.endpointTroubles(), c.clusterNotes()) {
		if t.applies && t.note {
			c.Notes = append(c.Notes, t.problem())
		} else if t.applies {
			c.Problems = append(c.Problems, t.problem())
		}
	}
	c.judgeUploads()
	if danger := c.SiteDanger; danger != "" {
		c.report("The cluster depends on one site", strings.ToUpper(danger[:1])+danger[1:]+".", "clustering.md#sites")
	}
	c.Healthy = len(c.Problems) == 0
}

func (c *Cluster) report(text, help, page string) {
	c.Problems = append(c.Problems, Problem{Text: text, Help: help, Page: page})
}

// Member returns the member with that ID, or the zero Member.
func (c *Cluster) Member(id string) Member {
	for _, m := range c.Members {
		if m.ID == id {
			return m
		}
	}
	return Member{}
}

// called is the member's name or, before it has published a name, its ID.
func (m Member) called() string { return cmp.Or(m.Name, m.ID) }

// viewer says whose view of the cluster this is.
func (c *Cluster) viewer() string { return c.nameOf(c.Self) }

func (c *Cluster) nameOf(id string) string { return cmp.Or(c.Member(id).Name, id, "This client") }

// viewerCannotDial reports whether the viewer is healthy, although there are several other voters and
// it reaches none of them.
func (c *Cluster) viewerCannotDial() bool {
	others := slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return m.Learner || m.ID == c.Self })
	reached := slices.ContainsFunc(others, func(m Member) bool { return !slices.Contains(m.MissedBy, c.Self) })
	own := c.Member(c.Self).Status
	return len(others) > 1 && !reached && own != nil && own.Unhealthy == ""
}

func (c *Cluster) quorum() string {
	voters, reached, kind := 0, 0, "members"
	for _, m := range c.Members {
		if m.Learner {
			kind = "voters"
			continue
		}
		voters++
		if m.Connected {
			reached++
		}
	}
	return fmt.Sprintf("%d of %d %s can be reached, and writes need %d.", reached, voters, kind, voters/2+1)
}

// judgeMember sets the member's verdict, and returns the troubles that the member has.
func (c *Cluster) judgeMember(m *Member) (found []trouble) {
	m.MemberVerdict = MemberVerdict{Role: c.roleOf(m), Health: "healthy"}
	leader, s := c.Member(c.Leader).Status, orZero(m.Status)
	if leader != nil && m.Status != nil {
		m.Behind = leader.Applied - min(s.Applied, leader.Applied)
		m.Append = leader.Appends[m.ID]
	}
	if s.Backup != nil { // a round may take as long as the pause before it, and five minutes more
		m.BackupLate = s.Backup.Failing || orZero(s.Backup.Age) > 2*s.Backup.Every+300
	}
	var labels []string
	possible := slices.Concat(damages(m, s), s.Mismatch.troubles(m), c.outages(m, s), shortages(m, s), portTroubles(m, s), c.warnings(m, s))
	for rank, t := range possible {
		if t.applies {
			t.rank, t.member = rank, m.called()
			found = append(found, t)
		}
		if t.applies && !t.note && !slices.Contains(labels, t.label) {
			labels = append(labels, t.label)
		}
	}
	switch {
	case len(labels) > 0:
		m.Health, m.Troubled = strings.Join(labels, ", "), true
	case m.Status == nil && m.Name == "":
		m.Health = "starting"
	case m.Status == nil: // as from an etcd
		m.Health = "no report"
	case c.Leader == "":
		m.Health = "no leader"
	case len(c.Raised) > 0:
		m.Health = "alarm"
	}
	return found
}

func (c *Cluster) roleOf(m *Member) string {
	switch {
	case m.ID == c.Leader:
		return "leader"
	case m.Replica:
		return "read replica"
	case m.Learner:
		return "learner"
	case c.Member(c.Leader).ID == "" && m.Status == nil: // it may be the leader, out of a client's reach
		return "voter"
	case c.Leader != "" && m.Connected:
		return "follower"
	}
	return "voter"
}

// judgeUploads goes by the newest upload. Only the leader uploads, so the other members' ages grow.
func (c *Cluster) judgeUploads() {
	var age *float64
	var uploader *Backup
	for _, m := range c.Members {
		own := orZero(m.Status).Offsite
		if own == nil {
			continue
		}
		if uploader == nil || m.ID == c.Leader {
			uploader = own
		}
		if own.Age != nil && (age == nil || *own.Age < *age) {
			age = own.Age
		}
	}
	leader := c.Member(c.Leader).Status
	t := trouble{text: "The offsite backups are behind", page: "backup.md#back-up-to-a-bucket", member: c.Member(c.Leader).Name}
	switch {
	case uploader == nil:
		return
	case leader != nil && leader.Offsite == nil:
		t.help = "The leader has no --backup-url."
	case uploader.Failing, orZero(age) > 3*uploader.Every+60:
		t.help, t.clue = "Only the leader uploads them.", "offsite backup"
	}
	c.Uploads = &Uploads{Age: age, Late: t.help != ""}
	if c.Uploads.Late {
		c.Problems = append(c.Problems, t.problem())
	}
}

func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
