package admission

import (
	"slices"
	"testing"
)

func TestWhomABlankMemberSupports(t *testing.T) {
	all := []uint64{1, 2, 3}
	empty := func(id uint64) Witness { return Witness{ID: id, Blank: true, Listed: all} }
	halfway := func(id uint64, started ...uint64) Witness { return Witness{id, true, true, all, started} }
	whole := func(id uint64, started ...uint64) Witness { return Witness{id, false, true, all, started} }
	beforeGrowth := Witness{1, true, true, all[:1], all[:1]}
	for name, c := range map[string]struct {
		self  Witness
		calls [][]Witness
		// The candidates that are supported if they have never had a leader, and if they have.
		fresh, led []uint64
	}{
		"no roll call yet":              {empty(1), nil, all, nil},
		"silent peers":                  {halfway(1), [][]Witness{nil}, nil, nil},
		"a quorum of empty disks":       {empty(1), [][]Witness{{empty(2)}}, all, all[:2]},
		"a late founder":                {empty(1), [][]Witness{{whole(2, 2, 3)}}, nil, all[:2]},
		"the first leader died early":   {halfway(1), [][]Witness{{empty(2)}}, nil, all[:2]},
		"emptied, and one is silent":    {empty(1), [][]Witness{{whole(2, all...)}}, nil, nil},
		"emptied beside two survivors":  {empty(1), [][]Witness{{whole(2, all...), whole(3)}}, nil, nil},
		"emptied beside one survivor":   {empty(1), [][]Witness{{whole(2, all...), empty(3)}}, all[1:2], all[1:2]},
		"two emptied, and both halfway": {halfway(1), [][]Witness{{whole(2, all...), halfway(3)}}, all[1:2], all[1:2]},
		"a joiner may have a write":     {empty(1), [][]Witness{{whole(2, 1, 2), halfway(3)}}, nil, nil},
		"its own entries name it":       {halfway(1, 1), [][]Witness{{whole(3)}}, nil, nil},
		"its log names only itself":     {beforeGrowth, [][]Witness{nil}, nil, nil},
		"its log lacks the silent one":  {beforeGrowth, [][]Witness{{whole(2, all...)}}, nil, nil},
		"the witness has left":          {empty(1), [][]Witness{{whole(2, all...)}, {whole(3)}}, nil, nil},
		"the witness comes late":        {empty(1), [][]Witness{{whole(3)}, {whole(2, all...)}}, nil, nil},
	} {
		var a Abstention
		for _, peers := range c.calls {
			a.Hear(RollCall{Self: c.self, Peers: peers, Voters: c.self.Listed})
		}
		for lastTerm, want := range map[uint64][]uint64{1: c.fresh, 2: c.led} {
			got := slices.DeleteFunc(slices.Clone(all), func(id uint64) bool { return !a.Supports(Candidate{id, lastTerm}, false) })
			if !slices.Equal(got, want) {
				t.Errorf("%s: with a last term of %d, member 1 supports %v, want %v", name, lastTerm, got, want)
			}
		}
	}
	if new(Abstention).Supports(Candidate{2, 1}, true) {
		t.Error("a member that has seen a mark supports a second founding")
	}
}
