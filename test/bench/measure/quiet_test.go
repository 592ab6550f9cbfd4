package measure

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"pando/test/bench/record"
)

// The subjects alternate within a load. One that fails keeps its earlier figures, loses its servers at once,
// and does not end the turns of the others.
func TestQuietTurnsGoOnAfterAFailure(t *testing.T) {
	taken := map[string]record.Sample{}
	b := Bench{Form: Form{Duration: 2 * quietBurst}, Take: func(s record.Sample) { taken[s.Subject] = s }}
	for _, name := range []string{"a", "b", "c"} {
		b.Subjects = append(b.Subjects, Subject{Subject: record.Subject{Name: name}})
	}
	var events []string // a subject's name for each step, and that name in upper case when its servers end
	begin := func(q *quietCluster) {
		q.Cleanup(func() { events = append(events, strings.ToUpper(q.subject.Name)) })
	}
	failingFor := func(name string) func(*quietCluster) func() {
		return func(q *quietCluster) func() {
			request := func() error {
				events = append(events, q.subject.Name)
				if q.subject.Name == name {
					return errors.New("out of order")
				}
				return nil
			}
			return func() { q.timed(request) }
		}
	}
	loads := []quietLoad{{"first", failingFor("")}, {"second", failingFor("b")}}

	b.quietRound(t.Context(), record.Sample{}, begin, loads)

	if got, want := strings.Join(slices.Compact(events), ""), "abcabc"+"abBcac"+"CA"; got != want {
		t.Errorf("the order is %s, want %s", got, want)
	}
	for _, name := range []string{"a", "c"} {
		if s := taken[name]; s.Failed != "" || len(s.Values) != 4 {
			t.Errorf("%s has the sample %+v, want the figures of both loads", name, s)
		}
	}
	if s := taken["b"]; s.Failed != "out of order" || len(s.Values) != 2 {
		t.Errorf("b has the sample %+v, want the failure and the figures of the first load", s)
	}
}
