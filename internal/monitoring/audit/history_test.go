package audit

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/internal/security/traffic"
)

const roomy = 64 << 20

func TestMembersFillEachOthersGaps(t *testing.T) {
	g := newGroup(t, 3, Options{Size: roomy})
	m1, m2, m3 := g.members[0], g.members[1], g.members[2]
	m1.apply(set("/a"))
	m2.apply(set("/b"))
	m3.want(allV2, "/a ann m1, /b ann m2")

	m2.stop()
	m1.apply(set("/c"))
	m3.want(allV2, "/a ann m1, /b  m2, /c ann m1", "member m2 did not answer")
	m2.start(g.entry)
	m2.apply(set("/d"))
	m2.want(allV2, "/a ann m1, /b ann m2, /c ann m1, /d ann m2")

	m1.stop()
	m1.options.Dir += "-new"
	m1.start(g.entry)
	m1.want(allV2, "/a  m1, /b ann m2, /c  m1, /d ann m2", "member m1 has a gap in its records: who made 2 of")
}

func TestAGapHasItsTimes(t *testing.T) {
	g := newGroup(t, 1, Options{Size: roomy})
	m := g.members[0]
	m.apply(set("/a"))
	g.clock.Store(60)
	m.stop()
	m.apply(set("/unseen"))
	g.clock.Store(120)
	m.start(g.entry)
	m.apply(set("/b"))
	m.want(allV2, "/a ann m1, /b ann m1", "between 2026-01-01T00:0")
	if _, gaps := m.history(allV2); !strings.Contains(gaps, "and 2026-01-01T00:02:00Z") {
		t.Error(gaps)
	}
	g.clock.Store(180)
	m.apply(set("/c"))
	recent := allV2
	recent.Since = beginning.Add(150 * time.Second)
	m.want(recent, "/c ann m1")
}

func TestALateRecordIsNotRecent(t *testing.T) {
	g := newGroup(t, 2, Options{Size: roomy})
	m1, m2 := g.members[0], g.members[1]
	g.entry++
	m1.record(m1, g.entry, set("/old"))
	g.clock.Store(3600)
	m2.record(m1, g.entry, set("/old"))
	m2.apply(set("/new"))
	recent := allV2
	recent.Since = beginning.Add(time.Minute)
	m2.want(recent, "/new ann m2")
}

// TestPages has far more records than fit into a page, most of them in one entry.
func TestPages(t *testing.T) {
	g := newGroup(t, 3, Options{Size: roomy})
	var want []string
	for i := range 1500 {
		records := []Record{set(fmt.Sprint("/k", i))}
		for j := 0; i == 700 && j < 3000; j++ {
			records = append(records, set(fmt.Sprint("/many", j)))
		}
		m := g.members[i%3]
		m.apply(records...)
		for _, r := range records {
			want = append(want, r.Key)
		}
		if i%10 == 0 {
			m.log.Refused(set(strings.Repeat("/long", 1000)), ann)
			want = append(want, strings.Repeat("/long", 1000)[:maxKey])
		}
	}
	lines, gaps := g.members[0].history(allV2)
	if len(lines) != len(want) || gaps != "" {
		t.Fatalf("%d records of %d, gaps %q", len(lines), len(want), gaps)
	}
	for i, l := range lines {
		if l.Key != want[i] || l.User != "ann" {
			t.Fatalf("record %d is %+v, want %s", i, l, want[i])
		}
	}
}

func TestWhichRecordsAreAboutAKey(t *testing.T) {
	dir := func(key string) Record { return Record{Flags: KeyV2 | Subtree, Key: key} }
	v3 := func(key, end string) Record { return Record{Flags: KeyV3, Key: key, End: end} }
	for _, c := range []struct {
		record       Record
		key          string
		alone, below bool
	}{
		{set("/a/b"), "/a/b", true, true},
		{set("/a/b"), "/a", false, true},
		{set("/ab"), "/a", false, false},
		{set("/a"), "/a/b", false, false},
		{dir("/a"), "/a/b/c", true, true},
		{dir("/a"), "/ab", false, false},
		{v3("x", ""), "/", false, true},
		{v3("a/b", ""), "a/", false, true},
		{v3("a", "b"), "a/x", true, true},
		{v3("a", "b"), "b", false, false},
		{v3("a/m", "a/n"), "a", false, true},
		{v3("a!", "a/"), "a", false, false},
		{v3("a0", "b"), "a", false, false},
		{v3("m", noEnd), "z", true, true},
		{v3("m", noEnd), "a", false, false},
		{Record{Flags: KeyV3 | Refusal, Key: "a", End: "b"}, "a/x", false, false},
		{Record{Flags: KeyV3 | Refusal | Subtree, Key: "a", End: "b"}, "a/x", true, true},
	} {
		own := c.record.Flags & (KeyV2 | KeyV3)
		matches := func(keys Flags, recursive bool) bool {
			return (&filter{Keys: keys, Key: []byte(c.key), Recursive: recursive}).matcher()(&c.record)
		}
		if matches(own, false) != c.alone || matches(own, true) != c.below || matches(own^(KeyV2|KeyV3), true) {
			t.Errorf("%+v", c)
		}
	}
}

func TestExamplesDisplaceNoClientFromTop(t *testing.T) {
	g := newGroup(t, 2, Options{Size: roomy})
	for i := range 500 {
		c := g.members[1].cluster.clients.Client(traffic.Identity{Address: fmt.Sprint("10.0.", i)})
		c.Requested()
		c.Describe("GET", strings.Repeat("k", 100))
	}
	listed := len(g.members[1].cluster.clients.Loads()) // a few may have shared a place in the table
	if loads, gaps := g.members[0].cluster.Top(t.Context()); len(loads) != listed || loads[minExamples-1].Key == "" || gaps != nil {
		t.Errorf("%d of %d clients are listed, with the gaps %v", len(loads), listed, gaps)
	}
}

func TestOnlyAConfirmedQuestionIsAnswered(t *testing.T) {
	g := newGroup(t, 2, Options{Size: roomy})
	m1, m2 := g.members[0], g.members[1]
	m2.apply(set("/a"))
	q, end := m1.cluster.begin()
	q.Filter, q.UpTo = &filter{}, endOf(g.entry)
	want := func(status int, q question) {
		t.Helper()
		text, _ := json.Marshal(q)
		if got, answer := m2.serve(t.Context(), text); got != status || status != http.StatusOK && answer != nil {
			t.Errorf("%d %s, want %d", got, answer, status)
		}
	}
	want(http.StatusOK, q)
	want(http.StatusForbidden, question{From: q.From, Ticket: "guess", Filter: q.Filter})
	want(http.StatusForbidden, question{From: q.From, Top: true})
	m2.passwords = true // and m1 lags behind
	want(http.StatusForbidden, q)
	m2.passwords = false
	end()
	want(http.StatusForbidden, q)
}

func TestGapAtTheBeginningSaysWhy(t *testing.T) {
	var m merge
	if m.hole(1); !strings.Contains(m.gaps[0].Message, "have joined since") {
		t.Error(m.gaps)
	}
}
