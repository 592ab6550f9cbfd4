package config

import (
	"flag"
	"time"
)

// The settings of a self-managed cluster in which no member was given others.
const (
	DefaultVoters       = 5
	DefaultReplaceAfter = 10 * time.Minute
)

// Voting says who votes in a self-managed cluster. A field is 0 unless its flag was given: the
// cluster stores these settings, and a member without the flags leaves them as they are.
type Voting struct {
	Voters       int
	ReplaceAfter time.Duration
}

func (f *flags) votingFlags(s *flag.FlagSet) {
	v := &f.cfg.Voting
	s.IntVar(&v.Voters, "voters", DefaultVoters, "Most members that vote, an odd `number`; the others are read replicas. The cluster stores it.")
	v.ReplaceAfter = DefaultReplaceAfter
	s.Var((*Lifetime)(&v.ReplaceAfter), "replace-after", "`Time` after which a read replica takes the place of a silent voter. The cluster stores it.")
}

// checkVoting leaves in f.cfg.Voting only what was given. It follows enroll.
func (f *flags) checkVoting() error {
	for _, name := range []string{"voters", "replace-after"} {
		if f.given(name) && !f.cfg.SelfManaged() {
			return contradiction("%s needs --init or --join: in other clusters every member votes", f.from[name])
		}
	}
	if n := f.cfg.Voting.Voters; n < 1 || n%2 == 0 {
		return contradiction("%s must be an odd number such as 3, 5 or 7, not %d: "+
			"an even number of voters survives no more failures than the odd one below it", f.from["voters"], n)
	}
	if !f.given("voters") {
		f.cfg.Voting.Voters = 0
	}
	if !f.given("replace-after") {
		f.cfg.Voting.ReplaceAfter = 0
	}
	return nil
}
