package peer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pando/internal/wait"
)

// wire is a Network with one route. It records the last call.
type wire struct {
	answer Answer
	last   string
}

func (w *wire) Handle(_ string, answer Answer) { w.answer = answer }

func (w *wire) Ask(ctx context.Context, _ uint64, _ string, _ Reuse, question []byte) (int, []byte, error) {
	status, answer := w.answer(ctx, question)
	w.last = fmt.Sprintf("%s|%d|%s", question, status, answer)
	return status, answer, ctx.Err()
}

// exchange expects the bytes of one call, and returns the caller's error.
func exchange[Q, A comparable](t *testing.T, question Q, answer A, failure error, want string) error {
	t.Helper()
	route, w := Route[Q, A]{}, &wire{}
	route.Handle(w, func(_ context.Context, got Q) (A, error) {
		if got != question {
			t.Errorf("the question %v arrives as %v", question, got)
		}
		return answer, failure
	})
	got, err := route.Call(t.Context(), w, 1, time.Hour, question)
	if w.last != want || got != answer || (err == nil) != (failure == nil) {
		t.Errorf("got %q, %v, %v; want %q", w.last, got, err, want)
	}
	return err
}

func TestRouteBytes(t *testing.T) {
	exchange(t, None{}, struct{ A int }{1}, nil, `|200|{"A":1}`)
	exchange(t, ^uint64(0), None{}, nil, `18446744073709551615|204|`)
	exchange(t, time.Unix(0, 1).UTC(), 1, nil, "\x01\x00\x00\x00\x0e\x77\x91\xf7\x00\x00\x00\x00\x01\xff\xff|200|1")
	exchange(t, 1, 0, errors.New("private"), `1|500|`)
	for want, sent := range map[string]Refusal{`1|202|`: {202, ""}, `1|409|{"message":"no"}`: {409, "no"}} {
		if got, ok := errors.AsType[*Refusal](exchange(t, 1, 0, &sent, want)); !ok || *got != sent {
			t.Errorf("%v arrives as %v", sent, got)
		}
	}
}

// after answers with its question, after that many seconds.
func after(ctx context.Context, seconds int) (int, error) {
	wait.Sleep(ctx, time.Duration(seconds)*time.Second)
	return seconds, ctx.Err()
}

// takes expects a call to last that many seconds.
func takes(t *testing.T, seconds float64, call func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if call(t); time.Since(began).Seconds() != seconds {
			t.Errorf("took %v, want %v s", time.Since(began), seconds)
		}
	})
}

func TestRouteTimeLimit(t *testing.T) {
	takes(t, 1, func(t *testing.T) {
		route, w := Route[int, int]{}, &wire{}
		route.Handle(w, after)
		if _, err := route.Call(t.Context(), w, 1, time.Second, 9); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}

func TestAllYieldsWhatComesInTime(t *testing.T) {
	takes(t, 4, func(t *testing.T) {
		if got := slices.Collect(All(t.Context(), 4*time.Second, []int{3, 9, 2, 3}, after)); !slices.Equal(got, []int{2, 3}) {
			t.Errorf("got %v", got)
		}
	})
}

func TestAllCancelsAndAwaitsTheRest(t *testing.T) {
	takes(t, 3, func(t *testing.T) {
		slowToEnd := func(ctx context.Context, seconds int) (int, error) {
			defer time.Sleep(time.Second)
			return after(ctx, seconds)
		}
		for range All(t.Context(), time.Hour, []int{1, 60}, slowToEnd) {
			break
		}
	})
}

func TestEachIsOrderedAndBounded(t *testing.T) {
	takes(t, 4, func(t *testing.T) {
		twoBatches := slices.Repeat([]int{2, 1}, maxTargets)
		got := Each(twoBatches, func(seconds int) int {
			time.Sleep(time.Duration(seconds) * time.Second)
			return seconds
		})
		if !slices.Equal(got, twoBatches) {
			t.Errorf("got %v", got)
		}
	})
}
