package overview

import (
	"fmt"
	"slices"
	"strings"
)

// Verdict is what Judge concludes about a cluster.
type Verdict struct {
	Healthy  bool      `json:"healthy"`
	Problems []Problem `json:"problems"` // the worst first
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
}

// Uploads describes the backups to a bucket.
type Uploads struct {
	Age  *float64 `json:"ageSeconds"` // of the newest upload by any member; null before the first
	Late bool     `json:"late"`
}

// Judge replaces the verdicts on the cluster and its members. It reads only facts, so it also works
// on the overview of an earlier release.
func (c *Cluster) Judge() {
	c.Verdict = Verdict{Problems: []Problem{}, Quorum: c.quorum()}
	if c.Leader == "" {
		c.report("No member leads, so writes wait", c.Quorum, "clustering.md#when-most-members-are-lost")
	}
	for _, alarm := range c.Raised {
		c.report("The alarm "+alarm+" is raised",
			"The v3 API takes no keys until somebody runs etcdctl alarm disarm.", "reference/v3.md#alarms")
	}
	var all []trouble
	for i := range c.Members {
		all = append(all, c.judgeMember(&c.Members[i])...)
	}
	slices.SortStableFunc(all, func(a, b trouble) int { return a.rank - b.rank })
	for _, t := range all {
		c.report(t.text, t.help, t.page)
	}
	c.judgeUploads()
	if danger := c.SiteDanger; danger != "" {
		c.report("The cluster depends on one site", strings.ToUpper(danger[:1])+danger[1:]+".", "clustering.md#sites")
	}
	c.Healthy = len(c.Problems) == 0
}

func (c *Cluster) report(text, help, page string) {
	c.Problems = append(c.Problems, Problem{text, help, page})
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
	for rank, t := range slices.Concat(c.outages(m, s), shortages(m, s), c.warnings(m, s)) {
		if t.applies {
			t.rank = rank
			found, labels = append(found, t), append(labels, t.label)
		}
	}
	switch {
	case len(found) > 0:
		m.Health, m.Troubled = strings.Join(labels, ", "), true
	case m.Status == nil && m.Name == "":
		m.Health = "starting"
	case m.Status == nil: // as from an etcd
		m.Health = "no report"
	case c.Leader == "":
		m.Health = "no leader"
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
	leader, help := c.Member(c.Leader).Status, ""
	switch {
	case uploader == nil:
		return
	case leader != nil && leader.Offsite == nil:
		help = "The leader has no --backup-url."
	case uploader.Failing, orZero(age) > 3*uploader.Every+60:
		help = "Only the leader uploads them. Its log says why it cannot."
	}
	c.Uploads = &Uploads{Age: age, Late: help != ""}
	if c.Uploads.Late {
		c.report("The offsite backups are behind", help, "backup.md#back-up-to-a-bucket")
	}
}

func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
