// Package sites has the duties of a leader whose cluster spans several sites. Neither duty is a rule
// of an election. Package voters spreads the votes over the sites.
//
//	warning.go    a warning while the loss of one site would cost the quorum
//	avoid.go      a member with --avoid-leadership or a short disk hands the leadership on
//	successor.go  which voter gets the leadership, also when the leader stops
package sites

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pando/internal/member"
	"pando/raft/voters"
)

// settleTimeouts is for how many election timeouts a danger has to last before the log names it.
// The leader may be about to move a vote.
const settleTimeouts = 3

// Danger says which site the quorum depends on, and what helps. It is "" if the cluster has one
// site, or survives the loss of any site.
func Danger(m *member.Member) string {
	var members []voters.Member
	voting := m.Voters()
	for _, record := range m.View().Members() {
		if record.Started() { // the site of any other member is not known yet
			members = append(members, voters.Member{Site: record.Site, Votes: slices.Contains(voting, record.ID)})
		}
	}
	spread := voters.SpreadOf(members)
	if !spread.DependsOnOneSite() {
		return ""
	}
	site := fmt.Sprintf("site %q", spread.Largest)
	if spread.Largest == "" {
		site = "the members without --site"
	}
	advice := "Add members at the other sites"
	switch {
	case spread.Sites == 2:
		advice = "With two sites that is always so: add a member at a third site"
	case m.Config.SelfManaged():
		advice += ", start those that are down, or change --voters"
	}
	return fmt.Sprintf("the loss of %s would cost the quorum, because %d of the %d voters are there. %s",
		site, spread.Most, spread.Voters, advice)
}

// Warning is a housekeeping.Duty. The leader logs a Danger once, and logs its end.
type Warning struct {
	Member *member.Member

	since  time.Time // when this leader first saw the danger; zero if it sees none
	logged bool
}

// Tend never holds up a start.
func (w *Warning) Tend(context.Context) (done bool) {
	m := w.Member
	if m.LeadsIn() == 0 {
		w.since = time.Time{}
		return true
	}
	switch danger := Danger(m); {
	case danger == "":
		if w.logged {
			m.Log.Info("the quorum no longer depends on one of several sites")
		}
		w.since, w.logged = time.Time{}, false
	case w.since.IsZero():
		w.since = time.Now()
	case !w.logged && time.Since(w.since) >= settleTimeouts*m.Config.Election:
		w.logged = true
		m.Log.Warn(danger + " (docs/clustering.md#sites)")
	}
	return true
}
