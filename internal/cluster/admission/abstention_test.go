package admission

import (
	"slices"
	"testing"
)

func TestWhomABlankMemberSupports(t *testing.T) {
	all := []uint64{1, 2, 3}
	empty := func(id uint64) Witness { return Witness{ID: id, Blank: true} }
	halfway := func(id uint64, started ...uint64) Witness { return Witness{id, true, true, started, true} }
	whole := func(id uint64, started ...uint64) Witness { return Witness{id, true, false, started, true} }
	for name, c := range map[string]struct {
		self  Witness
		calls [][]Witness
		want  []uint64
	}{
		"silent peers":                  {halfway(1), [][]Witness{nil}, nil},
		"nobody has applied the mark":   {empty(1), [][]Witness{{{ID: 2, Followed: true}}}, all},
		"known to an unmarked peer":     {empty(1), [][]Witness{{{ID: 2, Followed: true, Started: all}}}, nil},
		"a quorum of empty disks":       {empty(1), [][]Witness{{empty(2)}}, nil},
		"a late founder":                {empty(1), [][]Witness{{whole(2, 2, 3)}}, all},
		"the first leader died early":   {halfway(1), [][]Witness{{empty(2)}}, all},
		"emptied, and one is silent":    {empty(1), [][]Witness{{whole(2, all...)}}, nil},
		"emptied beside two survivors":  {empty(1), [][]Witness{{whole(2, all...), whole(3)}}, nil},
		"emptied beside one survivor":   {empty(1), [][]Witness{{whole(2, all...), empty(3)}}, []uint64{2}},
		"two emptied, and both halfway": {halfway(1), [][]Witness{{whole(2, all...), halfway(3)}}, []uint64{2}},
		"a joiner may have a write":     {empty(1), [][]Witness{{whole(2, 1, 2), halfway(3)}}, nil},
		"its own entries name it":       {halfway(1, 1), [][]Witness{{whole(3)}}, nil},
		"the witness has left":          {empty(1), [][]Witness{{whole(2, all...)}, {whole(3)}}, nil},
		"the witness comes late":        {empty(1), [][]Witness{{whole(3)}, {whole(2, all...)}}, nil},
	} {
		var a Abstention
		for _, peers := range c.calls {
			a.Hear(RollCall{Self: c.self, Peers: peers, Others: 2, Voters: 3})
		}
		got := slices.DeleteFunc(slices.Clone(all), func(id uint64) bool { return !a.Supports(id) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: member 1 supports %v, want %v", name, got, c.want)
		}
	}
}
