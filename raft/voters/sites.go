package voters

import "strings"

// site identifies the site of a member. Names that differ only in case mean the same site.
func (m Member) site() string { return strings.ToLower(m.Site) }

// Spread says how the votes of a cluster are spread over its sites.
type Spread struct {
	Sites  int // that have a member
	Voters int // in all sites
	// Largest is the name of a site with the most voters, and Most is their number.
	Largest string
	Most    int
}

// SpreadOf counts the voters of each site, whether they answer or not.
func SpreadOf(members []Member) Spread {
	var s Spread
	votes := map[string]int{}
	sites := map[string]bool{}
	for _, m := range members {
		sites[m.site()] = true
		if !m.Votes {
			continue
		}
		s.Voters++
		votes[m.site()]++
		if votes[m.site()] > s.Most {
			s.Largest, s.Most = m.Site, votes[m.site()]
		}
	}
	s.Sites = len(sites)
	return s
}

// DependsOnOneSite reports whether there are several sites, and the loss of one would cost the quorum.
func (s Spread) DependsOnOneSite() bool { return s.Sites > 1 && s.Voters-s.Most <= s.Voters/2 }
