package consistency

import (
	"slices"
	"strings"

	"pando/internal/member/verdict"
	"pando/internal/v3db"
	"pando/store"
)

// report is what a member says of its state at a checkpoint. It travels as JSON. A version that
// changes these names, or what is hashed, has to change the path of route.
type report struct {
	V2       store.Digest
	V3       v3db.Digest
	FromEtcd bool // etcd has run on its database
	Spread   bool // see verdict.Verdict
	Copied   bool // its state came in a snapshot: see verdict.Verdict.CopiedAt

	Finding verdict.Kind // about itself, before this round
}

func (r report) equals(o report) bool { return r.V2 == o.V2 && r.V3 == o.V3 }

func (r report) hasV3() bool { return r.V3 != v3db.Digest{} }

// mayKeep reports whether r may have v3 data that o never got. Pando 1.0.0 gave no database to
// members that joined soon after a takeover. They may have begun one since, and may even be at
// the same revision, so only the origin of the databases tells this from damage.
func (r report) mayKeep(o report) bool {
	if !r.hasV3() || r.V3 == o.V3 {
		return false
	}
	return !o.hasV3() || r.FromEtcd && !r.Spread && (!o.FromEtcd || r.V3.Writes > o.V3.Writes)
}

// differences names the parts in which two reports differ.
func (r report) differences(o report) string {
	var parts []string
	note := func(part string, differs bool) {
		if differs {
			parts = append(parts, part)
		}
	}
	note("v2 index", r.V2.Index != o.V2.Index)
	note("v2 keys", r.V2.Keys != o.V2.Keys)
	note("v2 users and roles", r.V2.Auth != o.V2.Auth)
	note("shares", r.V2.Shares != o.V2.Shares)
	note("v3 revision", r.V3.Writes != o.V3.Writes)
	note("v3 compaction", r.V3.Compacted != o.V3.Compacted)
	note("v3 keys", r.V3.Keys != o.V3.Keys)
	note("v3 leases", r.V3.Leases != o.V3.Leases)
	note("v3 users and roles", r.V3.Auth != o.V3.Auth)
	return strings.Join(parts, ", ")
}

// tally is the reports for one checkpoint.
type tally struct {
	members  []uint64 // all of them, in order
	learners []uint64
	reports  map[uint64]report
}

// complete reports whether there are several members, and all have reported.
func (t *tally) complete() bool { return len(t.members) > 1 && len(t.reports) == len(t.members) }

// where lists the members whose reports meet a condition. A damaged member is no witness.
func (t *tally) where(meets func(report) bool) []uint64 {
	return slices.DeleteFunc(slices.Clone(t.members), func(id uint64) bool {
		r, ok := t.reports[id]
		return !ok || r.Finding == verdict.Damaged || !meets(r)
	})
}

func (t *tally) votes(members []uint64) (n int) {
	for _, id := range members {
		if !slices.Contains(t.learners, id) && !t.echoes(id) {
			n++
		}
	}
	return n
}

// echoes reports whether a member's state is a copy of one side of an open difference. It says no
// more than its source does, and must not decide against a member that may be right.
func (t *tally) echoes(id uint64) bool {
	r := t.reports[id]
	return r.Copied && len(t.where(func(o report) bool { return !o.equals(r) && !o.Finding.Quarantined() })) > 0
}

// undisputed reports whether members were compared, and none knows of an undecided difference.
func (t *tally) undisputed(findings map[uint64]verdict.Finding) bool {
	for id, r := range t.reports {
		if r.Finding.Undecided() || findings[id].Kind.Undecided() {
			return false
		}
	}
	return len(t.reports) > 1
}

// majority lists the members that are equal and include most voters, silent ones counted. It is
// nil if there are none. One member alone is no majority, even if it is the only voter, nor with
// copies of itself.
func (t *tally) majority() []uint64 {
	for _, r := range t.reports {
		side := t.where(r.equals)
		witnesses := slices.DeleteFunc(slices.Clone(side), t.echoes)
		if len(witnesses) > 1 && t.votes(side) > t.votes(t.members)/2 {
			return side
		}
	}
	return nil
}

// keepsFrom reports whether r may have v3 data that none of some members ever got.
func (t *tally) keepsFrom(r report, members []uint64) bool {
	return !slices.ContainsFunc(members, func(id uint64) bool { return !r.mayKeep(t.reports[id]) })
}

// lacksFrom lists the members that have etcd's v3 data and everything that r has, if r has no v3
// data at all. Replacing such a member loses nothing, however many there are of its kind.
func (t *tally) lacksFrom(r report) []uint64 {
	return t.where(func(o report) bool {
		return !r.hasV3() && !r.FromEtcd && o.hasV3() && o.FromEtcd && o.V2 == r.V2
	})
}

// classify says how a member with that report differs, and from whom: from nobody if it is sound.
func (t *tally) classify(r report) (kind verdict.Kind, from []uint64) {
	if keepers := t.lacksFrom(r); len(keepers) > 0 {
		return verdict.Empty, keepers
	}
	majority := t.majority()
	if majority == nil || len(t.lacksFrom(t.reports[majority[0]])) > 0 {
		from = t.where(func(o report) bool { return !o.equals(r) && len(t.lacksFrom(o)) == 0 })
		if t.keepsFrom(r, from) {
			return verdict.Keeper, from
		}
		return verdict.Disputed, from
	}
	switch {
	case r.equals(t.reports[majority[0]]):
		return verdict.Disputed, t.where(func(o report) bool { return t.keepsFrom(o, majority) })
	case t.keepsFrom(r, majority):
		return verdict.Keeper, majority
	}
	return verdict.Outvoted, majority
}

// judge returns the findings that hold after this round, given those before it. It returns nil
// if there are none.
func (t *tally) judge(before map[uint64]verdict.Finding) map[uint64]verdict.Finding {
	findings := map[uint64]verdict.Finding{}
	for id, r := range t.reports {
		kind, from := t.classify(r)
		if kind == verdict.Disputed { // to differ from a quarantined member casts no doubt
			from = slices.DeleteFunc(from, func(other uint64) bool {
				return before[other].Kind.Quarantined() && t.stands(other, before[other], kind)
			})
		}
		if r.Finding == verdict.Damaged {
			findings[id] = damageFinding
		} else if len(from) > 0 {
			findings[id] = verdict.Finding{Kind: kind, From: from, Parts: r.differences(t.reports[from[0]])}
		}
	}
	for id, old := range before {
		if t.stands(id, old, findings[id].Kind) {
			findings[id] = old
		}
	}
	if len(findings) == 0 {
		return nil
	}
	return findings
}

// stands reports whether an earlier finding about a member outlasts this round, which by itself
// finds now. Silence lifts nothing, and a mere dispute lifts no quarantine.
func (t *tally) stands(id uint64, old verdict.Finding, now verdict.Kind) bool {
	isMember := func(id uint64) bool { return slices.Contains(t.members, id) }
	agrees := func(other uint64) bool {
		r, ok := t.reports[id]
		return ok && slices.Contains(t.where(r.equals), other)
	}
	switch {
	case !isMember(id), now.Quarantined(), now == "" && t.complete(), slices.ContainsFunc(old.From, agrees):
		return false
	case old.Kind == verdict.Damaged: // the member itself knows
		_, reported := t.reports[id]
		return !reported
	case old.Kind.Quarantined():
		return true
	}
	return now == "" && slices.ContainsFunc(old.From, isMember)
}
