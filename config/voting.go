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
	s.IntVar(&v.Voters, "voters", DefaultVoters,
		"Maximum `number` of voting members, which must be odd. Any further members are read replicas, which "+
			"do not vote. The value applies to the whole cluster: the last member to start with this flag sets it.")
	v.ReplaceAfter = DefaultReplaceAfter
	s.Var((*Lifetime)(&v.ReplaceAfter), "replace-after",
		"`Time` that a voter may be unreachable before a read replica takes over its vote. The value applies "+
			"to the whole cluster: the last member to start with this flag sets it.")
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
