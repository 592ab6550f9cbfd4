package raft

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
)

// claimsInText understands the commands "claim FIRST LAST" and "yield SUBJECT".
func claimsInText(data []byte) (claimed []uint64, yieldsTo uint64) {
	var first, last uint64
	if _, err := fmt.Sscanf(string(data[8:]), "claim %d %d", &first, &last); err == nil {
		for subject := first; subject <= last; subject++ {
			claimed = append(claimed, subject)
		}
	}
	_, _ = fmt.Sscanf(string(data[8:]), "yield %d", &yieldsTo) // other commands leave it 0
	return claimed, yieldsTo
}

func TestOnlyARaceWithAClaimCostsAFence(t *testing.T) {
	for _, test := range []struct {
		name, between, proposal string
		election                bool
		want                    error
	}{
		{name: "same subject", between: "claim 1 1", proposal: "yield 1", want: ErrOvertaken},
		{name: "other subject", between: "claim 2 9", proposal: "yield 1"},
		{name: "two claims", between: "claim 1 1", proposal: "claim 1 1"},
		{name: "two that yield", between: "yield 1", proposal: "yield 1"},
		{name: "earlier term", between: "claim 1 1", election: true, proposal: "yield 1", want: ErrOvertaken},
		{name: "plain write of an earlier term", between: "claim 1 1", election: true, proposal: "plain"},
		{name: "forgotten claim", between: fmt.Sprint("claim 1 ", maxClaims+1), proposal: "yield 1", want: ErrOvertaken},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := startFenced(t, levelChecked)
			first := c.leader()
			r := c.rigs[c.aFollower()]
			decided := r.node.Status().Applied
			r.mustPropose(test.between)
			if test.election {
				c.net.set(first, c.rigs[first].node, true)
				c.leaderOtherThan(first)
			}
			if err := r.proposeAsOf(decided, test.proposal); !errors.Is(err, test.want) {
				t.Errorf("%s: %v, want %v", test.name, err, test.want)
			}
			want := []string{"first", test.between, test.proposal}
			if test.want != nil {
				synctest.Wait() // a proposer is woken before Status shows the fence
				must(t, r.proposeAsOf(r.node.Status().Applied, test.proposal))
				want = slices.Insert(want, 2, "fence of the leader")
			}
			if at := r.node.LastFence(); at > decided {
				t.Errorf("%s: readers are told of a change of the rules at %d", test.name, at)
			}
			if got := r.sm.texts(); !slices.Equal(got, want) {
				t.Errorf("%s: the log has %q, want %q", test.name, got, want)
			}
		})
	}
}
