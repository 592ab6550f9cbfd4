package rules

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pando/internal/network/peer"
)

func member(id uint64) peer.Member {
	return peer.Member{ID: id, Name: fmt.Sprint("m", id), PeerURLs: []string{fmt.Sprint("u", id)}, Votes: true}
}

func running(id uint64) Status {
	return Status{At: fmt.Sprint("u", id), Cluster: 9, Mark: "A", Member: id, Members: []peer.Member{member(1), member(2), member(3)}}
}

// Member 1 leads, and member 3 asks.
func TestJudge(t *testing.T) {
	remove := func(c *Cluster) {
		c.Members, c.Removed = c.Members[:2], func(id uint64) bool { return id == 3 || id == 5 }
	}
	vacate := func(c *Cluster, old, successor uint64) {
		remove(c)
		c.Vacancies = append(c.Vacancies, Vacancy{member(old), successor, c.Now})
	}
	added := func(c *Cluster, id uint64) {
		vacate(c, 3, id)
		c.Members = append(c.Members, peer.Member{ID: id, PeerURLs: []string{"u3"}})
	}
	succeeded := func(c *Cluster, successors map[uint64]uint64) {
		remove(c)
		c.Members, c.Successors = append(c.Members, peer.Member{ID: 6, Name: "m3", PeerURLs: []string{"u3"}, Votes: true}), successors
	}
	moved := func(c *Cluster) { c.Members[2].PeerURLs, c.Destination = []string{"before"}, []string{"u3"} }
	for name, row := range map[string]struct {
		change  func(*Cluster, *Request)
		want    Action
		removes uint64
	}{
		"damaged":            {func(*Cluster, *Request) {}, Replace, 3},
		"empty":              {func(_ *Cluster, r *Request) { r.Old, r.Cluster, r.Mark = 0, 0, "" }, Replace, 3},
		"URL spelled anew":   {func(_ *Cluster, r *Request) { r.Old, r.PeerURLs = 0, []string{"U3"} }, Replace, 3},
		"another name":       {func(_ *Cluster, r *Request) { r.Old, r.Name = 0, "x" }, Refuse, 0},
		"another founding":   {func(_ *Cluster, r *Request) { r.Mark = "B" }, Refuse, 0},
		"no mark yet":        {func(c *Cluster, _ *Request) { c.Mark = "" }, Wait, 0},
		"another's disk":     {func(_ *Cluster, r *Request) { r.Old = 2 }, Unreached, 0},
		"a twin in raft":     {func(c *Cluster, _ *Request) { c.Answering = []uint64{1, 2, 3} }, Wait, 0},
		"quarantined":        {func(c *Cluster, r *Request) { c.Answering, r.Voting = []uint64{1, 2, 3}, true }, Replace, 3},
		"a twin at a URL":    {func(c *Cluster, r *Request) { c.Answers, r.Voting = append(c.Answers, running(3)), true }, Wait, 0},
		"a voter just died":  {func(c *Cluster, _ *Request) { c.Answers = nil }, Wait, 0},
		"one of two":         {func(c *Cluster, _ *Request) { c.Members[1].Votes = false }, Wait, 0},
		"a dispute":          {func(c *Cluster, _ *Request) { c.Disputed = true }, Wait, 0},
		"an earlier release": {func(c *Cluster, _ *Request) { c.Answers[0] = Status{At: "u2", Older: true, Cluster: 9} }, WithoutRepair, 0},
		"one that is away":   {func(c *Cluster, _ *Request) { c.Older, c.Answers, c.Answering = []uint64{2}, nil, nil }, WithoutRepair, 0},
		"just upgraded":      {func(c *Cluster, _ *Request) { c.Older = []uint64{2} }, Wait, 0},
		"two repairs ago":    {func(c *Cluster, _ *Request) { succeeded(c, map[uint64]uint64{3: 5, 5: 6}) }, Replace, 6},
		"replaced by hand":   {func(c *Cluster, _ *Request) { succeeded(c, map[uint64]uint64{3: 5}) }, Refuse, 0},
		"moved":              {func(c *Cluster, _ *Request) { moved(c) }, Replace, 3},
		"moved, no token":    {func(c *Cluster, _ *Request) { moved(c); c.Destination = nil }, Unreached, 0},
		"moved and renamed":  {func(c *Cluster, r *Request) { moved(c); r.Name = "x" }, Unreached, 0},
		"moved onto another": {func(c *Cluster, _ *Request) { moved(c); c.Members[1].PeerURLs = c.Destination }, Unreached, 0},
		"a copy has a token": {func(c *Cluster, _ *Request) { moved(c); c.Answers = append(c.Answers, running(3)) }, Refuse, 0},
		"it ran one itself":  {func(c *Cluster, _ *Request) { c.Older = []uint64{3} }, Replace, 3},
		"removed by hand":    {func(c *Cluster, _ *Request) { remove(c) }, Refuse, 0},
		"removed for repair": {func(c *Cluster, _ *Request) { vacate(c, 3, 6) }, Replace, 0},
		"successor removed":  {func(c *Cluster, _ *Request) { vacate(c, 3, 5) }, Refuse, 0},
		"half added":         {func(c *Cluster, _ *Request) { added(c, 6) }, Replace, 6},
		"answer lost":        {func(c *Cluster, _ *Request) { added(c, 7) }, Replace, 0},
		"another repair":     {func(c *Cluster, _ *Request) { vacate(c, 3, 6); vacate(c, 5, 8) }, Wait, 0},
		"its successor runs": {
			func(c *Cluster, _ *Request) {
				succeeded(c, map[uint64]uint64{3: 6})
				c.Answers = append(c.Answers, running(6))
			}, Refuse, 0,
		},
		"an abandoned one": {
			func(c *Cluster, _ *Request) { vacate(c, 3, 6); vacate(c, 5, 8); c.Now = c.Now.Add(time.Minute) }, Replace, 0,
		},
	} {
		c := Cluster{Status: running(1), Removed: func(uint64) bool { return false }, Answering: []uint64{1, 2}, Answers: []Status{running(2)}}
		r := Request{Cluster: 9, Mark: "A", Old: 3, New: 7, Name: "m3", PeerURLs: []string{"u3"}}
		row.change(&c, &r)
		if got := Judge(c, r); got.Action == Replace {
			t.Errorf("%s: replaced without an answer at its peer URL", name)
		}
		c.Answers = append(c.Answers, Status{At: "u3", Asks: r.Digest()})
		if got := Judge(c, r); got.Action != row.want || got.Remove != row.removes {
			t.Errorf("%s: got %+v, want %s and the removal of %d", name, got, row.want, row.removes)
		}
	}
}

func TestFounding(t *testing.T) {
	blank, leader, other := Status{At: "u1", Blank: "one"}, running(2), running(1)
	leader.Leads, other.Leads, other.Mark = true, true, "B"
	founder := func(on string, members ...peer.Member) Status {
		return Status{At: "u2", Cluster: 9, Member: 2, FoundedOn: []string{"one", on}, Members: members}
	}
	for says, row := range map[string]struct {
		answers []Status
		want    Action
	}{
		"no listed member":   {[]Status{blank, {At: "u2", Blank: "two"}}, Found},
		"data from before":   {[]Status{blank, founder("three")}, Found},
		"u2 does not answer": {[]Status{blank}, Wait},
		"u2 waits":           {[]Status{blank, {At: "u2"}}, Wait},
		"u2 has data":        {[]Status{blank, founder("an earlier directory")}, Wait},
		"has data":           {[]Status{blank, founder("three", member(3))}, Wait},
		"`pando recover`":    {[]Status{blank, running(2)}, Wait},
		"no member leads: u": {[]Status{running(2)}, Wait},
		"different clusters": {[]Status{leader, other}, Wait},
		"earlier release":    {[]Status{{At: "u1", Older: true}}, WithoutRepair},
		"":                   {[]Status{leader}, Ask},
	} {
		a := Applicant{Request: Request{Name: "m3", PeerURLs: []string{"u3"}}, Others: [][]string{{"u1"}, {"u2"}}, Blank: "three"}
		if got := Next(a, row.answers); got.Action != row.want || !strings.Contains(got.Reason, says) {
			t.Errorf("got %+v, want %s with %q", got, row.want, says)
		}
	}
}
