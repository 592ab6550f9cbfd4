package consistency

import (
	"cmp"
	"strings"
	"testing"

	"pando/internal/member/verdict"
	"pando/internal/v3db"
	"pando/store"
)

// states are what members report in TestJudge. Capitals have a database from etcd. A prime marks a
// copy, and an exclamation mark a member that knows of its quarantine.
var states = map[string]report{
	"0":  {},
	"v":  {V2: store.Digest{Keys: 1}},
	"a":  {V3: v3db.Digest{Writes: 1, Keys: 1}},
	"b":  {V3: v3db.Digest{Writes: 1, Keys: 2}},
	"c":  {V3: v3db.Digest{Writes: 9, Keys: 3}},
	"A":  {V3: v3db.Digest{Writes: 1, Keys: 1}, FromEtcd: true},
	"B":  {V3: v3db.Digest{Writes: 1, Keys: 2}, FromEtcd: true},
	"C":  {V3: v3db.Digest{Writes: 9, Keys: 3}, FromEtcd: true},
	"B+": {V3: v3db.Digest{Writes: 1, Keys: 2}, FromEtcd: true, Spread: true},
	"a'": {V3: v3db.Digest{Writes: 1, Keys: 1}, Copied: true},
	"b!": {V3: v3db.Digest{Writes: 1, Keys: 2}, Finding: verdict.Outvoted},
}

// tallyOf reads one word for each member: a state, in parentheses for a learner, "?" for silence,
// or "x" for a member that was removed.
func tallyOf(round string) *tally {
	t := &tally{reports: map[uint64]report{}}
	for i, word := range strings.Fields(round) {
		id := uint64(i)
		if word != "x" {
			t.members = append(t.members, id)
		}
		if word[0] == '(' {
			t.learners = append(t.learners, id)
		}
		if r, ok := states[strings.Trim(word, "()")]; ok {
			t.reports[id] = r
		}
	}
	return t
}

func TestJudge(t *testing.T) {
	for _, c := range []struct{ name, rounds, want string }{
		{"equal", "a a A", "- - -"},
		{"silence is no evidence", "a ? ?", "- - -"},
		{"v3 differs", "a a b", "- - outvoted"},
		{"v2 differs", "0 0 v", "- - outvoted"},
		{"damage at a takeover", "A A B", "- - outvoted"},
		{"two members", "a b", "disputed disputed"},
		{"three sides", "a b c", "disputed disputed disputed"},
		{"two of five", "a a b ? ?", "disputed disputed disputed - -"},
		{"learners have no vote", "a (b) (b)", "disputed disputed disputed"},
		{"learners are judged", "a a (b)", "- - outvoted"},

		{"most have no database", "A 0 0", "- empty empty"},
		{"they have other v2 keys", "A v v", "keeper disputed disputed"},
		{"the only database is not etcd's", "a 0 0", "keeper disputed disputed"},
		{"most began one later", "A b b", "keeper disputed disputed"},
		{"and are further ahead", "A c c", "keeper disputed disputed"},
		{"and went back to etcd", "C B B", "keeper disputed disputed"},
		{"one began one later", "A A c", "- - outvoted"},
		{"one of each", "A 0 b", "keeper empty disputed"},
		{"etcd's keys had spread", "B+ a a", "outvoted - -"},

		{"silence lifts nothing", "a a b, ? ? b", "- - outvoted"},
		{"nor does a dispute", "a a b, a x b", "- - outvoted"},
		{"nor a sound member's absence", "a a b, a ? b", "- - outvoted"},
		{"nor being left alone", "a a b, x x b", "- - outvoted"},
		{"nor the keeper's absence", "A 0 0, ? 0 0", "- empty empty"},
		{"the keeper is given up", "A 0 0, x 0 0", "- - -"},
		{"repaired", "a a b, a ? a", "- - -"},
		{"removed", "a a b, a ? x", "- - -"},
		{"a third decides", "a b ?, a b a", "- outvoted -"},
		{"a copy does not", "a b, a b a'", "disputed disputed disputed"},
		{"nor do several", "a b a' a' (a')", "disputed disputed disputed disputed disputed"},
		{"nor do they prevent a decision", "a a b a' a'", "- - outvoted - -"},
		{"a copy accepts an earlier decision", "a b! a'", "- outvoted -"},
		{"the other side has left", "a b, a x", "- -"},
	} {
		var findings map[uint64]verdict.Finding
		for round := range strings.SplitSeq(c.rounds, ",") {
			findings = tallyOf(round).judge(findings)
		}
		for id, want := range strings.Fields(c.want) {
			if got := cmp.Or(string(findings[uint64(id)].Kind), "-"); got != want {
				t.Errorf("%s (%s): member %d is %s, not %s", c.name, c.rounds, id, got, want)
			}
		}
	}
}
