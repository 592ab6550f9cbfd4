package budget

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
)

// Each letter is a request of that client, which comes while the only place is taken. R is a root,
// and x leaves while it waits. The outcomes are in their order; "-" marks a refusal.
func TestWhoseTurnItIs(t *testing.T) {
	for arrivals, want := range map[string]string{
		"aaabb":      "-a a b a b",
		"aaaaab":     "-a -a a b a a",
		"abcde":      "-e a b c d",
		"abcdR":      "-a R b c d",
		"RRRRaR":     "-a -R R R R R",
		"xxxxxaaaaa": "-a a a a a",
	} {
		synctest.Test(t, func(t *testing.T) {
			q, outcomes := NewQueue(QueueLimit{Places: 1, Waiting: 4}), make(chan string, len(arrivals))
			first, _ := q.Enter(t.Context(), nil)
			for name := range strings.SplitSeq(arrivals, "") {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go func() {
					leave, err := q.Enter(ctx, func() QueueClient { return QueueClient{User: name, Root: name == "R"} })
					switch err {
					case nil:
						outcomes <- name
						leave()
						leave()
					case ErrBusy:
						outcomes <- "-" + name
					}
				}()
				if synctest.Wait(); name == "x" {
					cancel()
					synctest.Wait()
				}
			}
			first()
			synctest.Wait()
			var got []string
			for len(outcomes) > 0 {
				got = append(got, <-outcomes)
			}
			if strings.Join(got, " ") != want || q.taken != 0 || len(q.lines) != 0 {
				t.Errorf("%s: %v, want %s; %d places stay taken", arrivals, got, want, q.taken)
			}
		})
	}
}

func TestAPlaceIsKeptForRoot(t *testing.T) {
	q := NewQueue(QueueLimit{Places: 1, ForRoot: 1})
	for i, want := range []error{nil, ErrBusy, nil, ErrBusy} {
		if _, err := q.Enter(t.Context(), func() QueueClient { return QueueClient{Root: i >= 2} }); err != want {
			t.Errorf("request %d: %v, want %v", i, err, want)
		}
	}
}
