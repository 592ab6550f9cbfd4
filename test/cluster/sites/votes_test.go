//go:build long

package sites

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

const dependsOnSite = "pando_quorum_depends_on_site"

// The members join site by site, so the first five votes go to two sites.
func TestSevenMembersSurviveTheLossOfAnySite(t *testing.T) {
	t.Parallel()
	r := newRig(t, "aaabbcc", cluster.Options{SelfManaged: true, Args: []string{"--replace-after=8s"}})
	for i, m := range r.Members() {
		r.enroll(m)
		if i == 4 {
			r.awaitVoters(m, "aaabb")
		}
	}
	spread := []string{"aabbc", "aabcc", "abbcc"}
	// Each site is lost until its votes have moved to the others, so later losses follow replacements.
	for _, loss := range []struct {
		site, others string
		crash        bool
		voters       []string
	}{
		{"b", "ac", true, []string{"aaacc"}},
		{"c", "ab", false, []string{"aaabb"}},
		{"a", "bc", false, nil}, // the others have one replica at most
		{"b", "ac", false, nil},
	} {
		lost, others := r.at(loss.site), r.at(loss.others)
		r.awaitVoters(others[0], spread...)
		if loss.crash {
			for _, m := range lost {
				m.Kill()
			}
		} else {
			r.Partition(lost, others)
		}
		timing.AtMost(t, "a write without site "+loss.site, r.awaitWrite(others[0]), 10*time.Second)
		if loss.voters != nil {
			r.awaitVoters(others[0], loss.voters...)
		}
		r.reconnect()
		if loss.crash {
			r.launch(lost...)
		}
		r.awaitWrite(lost[0])
	}
}

func TestTwoSitesAreReportedUntilThereIsAThird(t *testing.T) {
	t.Parallel()
	r := newRig(t, "aab", cluster.Options{})
	all := r.Members()
	r.StartAll()
	const warning = `the loss of site "a" would cost the quorum, because 2 of the 3 voters are there. With two sites`
	r.Undisturbed(func(leader *cluster.Member) error {
		leader.AwaitLog(warning)
		timing.Hold(5 * cluster.Election)
		if n := strings.Count(leader.Log(), warning); n != 1 {
			return fmt.Errorf("the leader has warned %d times", n)
		}
		return nil
	})
	list := server.Pando(t, "--endpoints", all[0].Endpoint, "member", "list")
	if strings.Count(list, " site=a\n") != 2 || strings.Count(list, " site=b\n") != 1 {
		t.Errorf("the members are:\n%s", list)
	}
	r.awaitMetric(1)

	all[1].Stop()
	all[1].Start("--site", "c")
	r.awaitMetric(0)
}

func (r *rig) awaitMetric(want float64) {
	r.t.Helper()
	for _, m := range r.Members() {
		server.Until(r.t, fmt.Sprint(dependsOnSite, " is ", want, " at ", m), func() bool {
			return server.Metric(r.t, m.Endpoint, dependsOnSite) == want
		})
	}
}
