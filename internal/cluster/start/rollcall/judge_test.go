package rollcall

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"pando/internal/cluster/start/bootstrap"
	"pando/internal/network/admission"
	"pando/internal/network/peer"
)

var self = peer.Identity{Cluster: 9, Member: 1, Mark: "A", Process: "p", Index: 5}

func from(id uint64, mark string, found ...peer.Sighting) peer.Reply {
	who := peer.Identity{Cluster: 9, Member: id, Mark: mark, Index: 4, Applied: 7}
	return peer.Reply{Sighting: peer.Sighting{Identity: who, At: fmt.Sprint("url", id)}, Found: found}
}

func amongThree(replies ...peer.Reply) answers {
	return answers{Self: self, Voters: []uint64{1, 2, 3}, Others: 2, Replies: replies}
}

func TestRefusal(t *testing.T) {
	starting := peer.Sighting{At: "there", Identity: peer.Identity{Cluster: 9, Member: 1, Process: "q"}}
	twin := starting
	twin.Active = true
	onlyVoter := func(index, entry uint64) answers {
		own := &bootstrap.Position{Index: index, Entry: entry}
		return answers{Self: self, Unreplicated: own, Replies: []peer.Reply{from(2, "A")}}
	}
	for name, c := range map[string]struct {
		answers
		says string
	}{
		"silent peers":                {amongThree(), ""},
		"one voter of another mark":   {amongThree(from(2, "B"), from(2, "B")), ""},
		"most voters of another mark": {amongThree(from(2, "B"), from(3, "B")), "only copy"},
		"learners of another mark":    {amongThree(from(4, "B"), from(5, "B")), ""},
		"most voters without a mark":  {amongThree(from(2, ""), from(3, "")), ""},
		"a twin answers":              {amongThree(peer.Reply{Sighting: twin}), "running at there"},
		"a peer finds a twin":         {amongThree(from(2, "A", twin)), "running at there"},
		"an older twin is starting":   {amongThree(peer.Reply{Sighting: starting}), ""},
		"a peer finds this process":   {amongThree(from(2, "A", peer.Sighting{Identity: self})), ""},
		"a replica is ahead in v2":    {onlyVoter(3, 7), "old copy"},
		"a replica has a later entry": {onlyVoter(4, 6), "old copy"},
		"a replica has caught up":     {onlyVoter(4, 7), ""},
		"another cluster's token":     {answers{TokenAcceptedAt: "there"}, "cluster at there"},
	} {
		if err := c.refusal("dir"); !strings.Contains(fmt.Sprint(err), cmp.Or(c.says, "<nil>")) {
			t.Errorf("%s: got %v, want %q", name, err, c.says)
		}
	}
}

func TestWhatABlankMemberWaitsFor(t *testing.T) {
	knows, replaying := from(2, "A"), from(0, "")
	knows.Members, replaying.Starting = []peer.Member{{ID: 1, Name: "a"}}, true
	for name, c := range map[string]struct {
		answers
		isHeard, lost bool
	}{
		"alone":                        {answers{}, true, false},
		"silent peers":                 {amongThree(), false, false},
		"a peer is still replaying":    {amongThree(replaying), false, false},
		"late":                         {amongThree(from(2, "A")), true, false},
		"emptied, and one is silent":   {amongThree(knows), true, true},
		"emptied beside two survivors": {amongThree(knows, from(3, "A")), true, true},
		"emptied beside one survivor":  {amongThree(knows, from(3, "")), true, false},
	} {
		c.Self.Blank = true
		lost := new(admission.Abstention).Hear(c.witnesses([]peer.Member{{ID: 2}, {ID: 3}}, map[uint64][]string{2: nil, 3: nil}))
		if c.heard() != c.isHeard || lost != c.lost {
			t.Errorf("%s: heard is %t, staying out is %t", name, c.heard(), lost)
		}
	}
}

func TestExactlyOneTwinYields(t *testing.T) {
	twin := func(process string, bits uint64) peer.Sighting {
		return peer.Sighting{At: process, Identity: peer.Identity{
			Process: process, URLs: []string{process}, Active: bits&1 != 0, Listed: bits&2 != 0, Index: bits & 4, Applied: bits & 8,
		}}
	}
	for bits := range uint64(256) {
		a, b := twin("a", bits), twin("b", bits>>4)
		if (answers{Self: a.Identity}).yieldsTo(b) == (answers{Self: b.Identity}).yieldsTo(a) {
			t.Errorf("both or neither yield: %+v and %+v", a, b)
		}
	}
}
