package audit

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pando/test/harness/must"
)

// questions counts the questions that a member gets from now on.
func (n *node) questions() *int {
	count, serve := new(int), n.serve
	n.serve = func(ctx context.Context, question []byte) (int, []byte) {
		*count++
		return serve(ctx, question)
	}
	return count
}

// longKey has records that fill more than a page, although they are fewer than a hundred.
var longKey = "/long/" + strings.Repeat("k", 500)

func TestLatestIsTheEndOfTheHistory(t *testing.T) {
	g := newGroup(t, 2, Options{Size: 64 << 20})
	asker, other := g.members[0], g.members[1]
	for i := range 20_000 {
		switch {
		case i%5000 == 0:
			other.apply(set("/quiet"))
		case i%250 == 0:
			other.apply(set(longKey))
		case i < 15_000:
			other.apply(set(fmt.Sprint("/was-busy/", strings.Repeat("k", 40), i)))
		default:
			other.apply(set(fmt.Sprint("/busy/", i)))
		}
	}
	var wide []Record
	for i := range 3000 {
		wide = append(wide, set(fmt.Sprint("/wide/", i)))
	}
	other.apply(wide...)
	asked := other.questions()
	for dir, mostQuestions := range map[string]int{"/busy": 4, "/was-busy": 35, "/quiet": 1, "/none": 1, "/long": 10, "/wide": 60} {
		query := Query{Keys: KeyV2, Key: dir, Recursive: true}
		all, _ := asker.history(query)
		*asked = 0
		latest, err := asker.cluster.Latest(t.Context(), query, 100)
		must.Succeed(t, err)
		older := max(0, len(all)-100)
		if !reflect.DeepEqual(latest.Lines, all[older:]) || len(latest.Gaps) > 0 {
			t.Errorf("%s: %d records with the gaps %v, want the last 100 of %d without gaps", dir, len(latest.Lines), latest.Gaps, len(all))
		}
		if latest.Omitted > older || latest.Omitted < min(1, older) {
			t.Errorf("%s: %d records are omitted, want %d to %d", dir, latest.Omitted, min(1, older), older)
		}
		if *asked > mostQuestions {
			t.Errorf("%s: the other member was asked %d times, want at most %d", dir, *asked, mostQuestions)
		}
	}
}

func TestLatestReportsEachGapOnce(t *testing.T) {
	g := newGroup(t, 2, Options{Size: 64 << 20})
	asker, other := g.members[0], g.members[1]
	for range 80 {
		other.apply(set(longKey))
	}
	for range 2 * firstWindow {
		asker.apply(set("/busy"))
	}
	other.stop()
	query := Query{Keys: KeyV2, Key: longKey}
	_, want := asker.history(query)
	latest, err := asker.cluster.Latest(t.Context(), query, 100)
	must.Succeed(t, err)
	if len(latest.Gaps) != 1 || latest.Gaps[0].Message+"\n" != want {
		t.Errorf("the gaps are %v, want %q", latest.Gaps, want)
	}
}

func TestLatestWaitsForAMemberThatLags(t *testing.T) {
	g := newGroup(t, 2, Options{Size: 64 << 20})
	asker, other := g.members[0], g.members[1]
	for range 2 * firstWindow {
		asker.apply(set(longKey))
	}
	g.entry++
	asker.record(other, g.entry, set("/k"))
	// The member has applied the entry only if it was asked for a page for which it waits.
	serve := other.serve
	other.serve = func(ctx context.Context, question []byte) (int, []byte) {
		if strings.Contains(string(question), `"after":{"e":0,`) {
			other.record(other, g.entry, set("/k"))
		}
		return serve(ctx, question)
	}
	latest, err := asker.cluster.Latest(t.Context(), allV2, 1)
	must.Succeed(t, err)
	if latest.Lines[0].User != "ann" {
		t.Errorf("the last record is %+v, want it to name ann", latest.Lines[0])
	}
}
