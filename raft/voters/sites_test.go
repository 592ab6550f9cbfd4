package voters

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/test/harness/seeds"
)

// atSites is clusterOf with one letter for the site of each member.
func atSites(letters, sites string) Cluster {
	c := clusterOf(letters, time.Hour)
	for i := range c.Members {
		c.Members[i].Site = strings.TrimSpace(sites[i : i+1])
	}
	return c
}

func TestNextWithSites(t *testing.T) {
	for _, c := range []struct {
		name, members, sites string
		action               Action
		member               uint64
	}{
		{"the site with the fewest voters gets the vote", "VVVVrr", "aabbac", Promote, 6},
		{"only voters that answer count for that", "VVVSrr", "aabbab", Promote, 6},
		{"the site with the most voters loses one", "VVVVVV", "aaabbc", Demote, 3},
		{"but a silent voter goes first", "VVVVVS", "aaabbc", Demote, 6},
		{"a vote moves by a promotion", "VVVVVr", "aaabbc", Promote, 6},
		{"not while a voter is away", "VVVVSr", "aaabbc", Nothing, 0},
		{"not to a replica that catches up", "VVVVVc", "aaabbc", Nothing, 0},
		{"not for a difference of one", "VVVVVr", "aabbcc", Nothing, 0},
		{"members without a site are one site", "VVVVVr", "     a", Promote, 6},
		{"the case of a name does not matter", "VVVVVr", "aaaaaA", Nothing, 0},
	} {
		got := Next(Policy{5, 10 * time.Minute}, atSites(c.members, c.sites))
		if got.Action != c.action || got.Member != c.member {
			t.Errorf("%s: %s at %s leads to %+v", c.name, c.members, c.sites, got)
		}
	}
}

func TestDependsOnOneSite(t *testing.T) {
	for _, c := range []struct {
		members, sites, largest string
		depends                 bool
	}{
		{"VVV", "aaa", "a", false},
		{"VVV", "abc", "a", false},
		{"VVV", "abb", "b", true},
		{"VVVr", "aaab", "a", true},
		{"VVVV", "abbc", "b", true}, // the other two are no majority of four
		{"VVVVV", "abbcc", "b", false},
		{"VVVVV", "a   b", "", true},
	} {
		got := SpreadOf(atSites(c.members, c.sites).Members)
		if got.DependsOnOneSite() != c.depends || got.Largest != c.largest {
			t.Errorf("%s at %s: %+v", c.members, c.sites, got)
		}
	}
}

// Members of random sites join, leave, return and lead. After each event the steps have to end, and to
// keep the quorum. While all voters answer, no choice of as many voters may be spread better.
func TestVotesSettleSpreadOverTheSites(t *testing.T) {
	rng := seeds.Rand(t)
	for range 1000 {
		p := Policy{1 + 2*rng.IntN(4), 10 * time.Minute}
		sites := []string{"", "a", "b", "c", "d"}[rng.IntN(4):]
		c := Cluster{Leader: 1, Unchanged: time.Hour, Grace: 5 * time.Second}
		c.Members = []Member{{ID: 1, Votes: true, Ready: true, Site: sites[rng.IntN(len(sites))]}}
		for range 25 {
			befall(rng, &c, sites)
			before := fmt.Sprintf("%+v", c)
			if why := followSteps(p, c); why != "" {
				t.Fatalf("%s\nat most %d voters, from %s", why, p.Voters, before)
			}
			if better := betterChoice(c); better != nil {
				t.Fatalf("the steps end at %+v\nthese voters are spread better: %+v", c, better)
			}
		}
	}
}

// befall changes the cluster at random. The leader always answers.
func befall(rng *rand.Rand, c *Cluster, sites []string) {
	site, m := sites[rng.IntN(len(sites))], &c.Members[rng.IntN(len(c.Members))]
	silence := []time.Duration{0, 0, time.Minute, time.Hour}[rng.IntN(4)]
	setSilence := func(m *Member) {
		if m.ID != c.Leader {
			m.Silence, m.Ready = silence, silence == 0
		}
	}
	switch n := rng.IntN(8); {
	case n < 3 && len(c.Members) < 9:
		c.Members = append(c.Members, Member{ID: rng.Uint64() | 2, Site: site, Ready: true})
	case n < 5:
		setSilence(m)
	case n == 5: // a whole site
		for i := range c.Members {
			if c.Members[i].Site == site {
				setSilence(&c.Members[i])
			}
		}
	case n == 6: // a restart with another --site
		m.Site = site
	case m.Votes && m.Silence == 0:
		c.Leader = m.ID
	}
}

// betterChoice tries every set of as many answering members. It returns one whose largest site is
// smaller than that of the voters, or nil. It also returns nil while a voter is away.
func betterChoice(c Cluster) []Member {
	chosen := slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return !m.Votes })
	if slices.ContainsFunc(chosen, func(m Member) bool { return m.Silence > 0 }) {
		return nil
	}
	present := slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return m.Silence > 0 })
	for set := range uint(1) << len(present) {
		if bits.OnesCount(set) != len(chosen) {
			continue
		}
		var other []Member
		for i, m := range present {
			if set&(1<<i) != 0 {
				other = append(other, m)
			}
		}
		if largestSite(other) < largestSite(chosen) {
			return other
		}
	}
	return nil
}

func largestSite(members []Member) (most int) {
	at := map[string]int{}
	for _, m := range members {
		at[m.Site]++
		most = max(most, at[m.Site])
	}
	return most
}
