package voters

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// kinds are the members of these tests, by letter. Capitals vote.
var kinds = map[rune]Member{
	'V': {Votes: true, Ready: true},
	'Q': {Votes: true}, // answers, and must not lead
	'S': {Votes: true, Silence: time.Minute},
	'D': {Votes: true, Silence: time.Hour},
	'r': {Ready: true},
	'c': {}, // catches up
	'd': {Silence: time.Hour},
}

// clusterOf numbers the members from 1 on. The first one leads.
func clusterOf(letters string, unchanged time.Duration) Cluster {
	c := Cluster{Leader: 1, Unchanged: unchanged, Grace: 5 * time.Second}
	for i, letter := range letters {
		m := kinds[letter]
		m.ID = uint64(i) + 1
		c.Members = append(c.Members, m)
	}
	return c
}

func TestNext(t *testing.T) {
	for _, c := range []struct {
		name, members string
		unchanged     time.Duration
		action        Action
		member        uint64
	}{
		{"the second member waits for the third", "Vr", time.Hour, Nothing, 0},
		{"the third has to catch up", "Vrc", time.Hour, Nothing, 0},
		{"a member that never started is no third", "Vrd", time.Hour, Nothing, 0},
		{"nor does it hold up others", "Vdrr", 0, Promote, 3},
		{"the second of a pair follows at once", "VVr", 0, Promote, 3},
		{"five are enough", "VVVVVrr", time.Hour, Nothing, 0},
		{"the quorum does not rise while a voter is away", "VVSrr", time.Hour, Nothing, 0},
		{"a dead voter goes first", "VDVr", 0, Demote, 2},
		{"a dead voter stays without a successor", "VDVc", time.Hour, Nothing, 0},
		{"the longest silence goes first", "VSDVVr", 0, Demote, 3},
		{"nothing changes without a quorum", "VDDrr", time.Hour, Nothing, 0},
		{"half is no quorum", "VVDDrr", time.Hour, Nothing, 0},
		{"an even number waits for a joiner", "VV", time.Second, Nothing, 0},
		{"but not for long", "VVd", time.Minute, Demote, 2},
		{"it waits longer for one that catches up", "VVc", time.Minute, Nothing, 0},
		{"but not for ever", "VVc", time.Hour, Demote, 2},
		{"a silent voter is missed least", "VSQV", time.Minute, Demote, 2},
		{"then one that must not lead", "VQVV", time.Minute, Demote, 2},
		{"too many", "VVVVVVV", 0, Demote, 7},
	} {
		got := Next(Policy{5, 10 * time.Minute}, clusterOf(c.members, c.unchanged))
		if got.Action != c.action || got.Member != c.member {
			t.Errorf("%s: %s leads to %+v", c.name, c.members, got)
		}
	}
}

// everyCluster calls try with each mixture of up to left more members.
func everyCluster(so, letters string, left int, try func(string)) {
	if letters == "" {
		try(so)
		return
	}
	for n := range left + 1 {
		everyCluster(so+strings.Repeat(letters[:1], n), letters[1:], left-n, try)
	}
}

func TestEveryClusterComesToRestWithItsQuorum(t *testing.T) {
	for _, most := range []int{1, 3, 5, 7} {
		everyCluster("V", "rDcVSdQ", 8, func(letters string) {
			if why := followSteps(Policy{most, 10 * time.Minute}, clusterOf(letters, time.Hour)); why != "" {
				t.Fatalf("%s with at most %d voters: %s", letters, most, why)
			}
		})
	}
}

// followSteps carries out steps until there is none, and says what was wrong with them.
func followSteps(p Policy, c Cluster) (why string) {
	hasQuorum := func(t tally) bool { return t.answering > t.voters/2 }
	for range 20 {
		before, step := count(c), Next(p, c)
		if step.Action == Nothing {
			if hasQuorum(before) && (before.voters%2 == 0 || before.voters > p.Voters) {
				return "it rests with a wrong number of voters"
			}
			return ""
		}
		m := &c.Members[slices.IndexFunc(c.Members, func(m Member) bool { return m.ID == step.Member })]
		if m.ID == c.Leader || m.Votes != (step.Action == Demote) || step.Action == Promote && !m.Ready {
			return "the wrong member is chosen"
		}
		m.Votes = !m.Votes
		after := count(c)
		if step.Action == Promote && before.voters > 1 {
			after.answering-- // it may die at once
		}
		if !hasQuorum(before) || !hasQuorum(after) {
			return "a step lacks a quorum"
		}
	}
	return "the steps do not end"
}
