package seldom

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// allowed tries 1,000 lines about so many topics.
func allowed(l *Limiter, topics int) (lines int) {
	for i := range 1000 {
		if _, ok := l.Allow(strconv.Itoa(i % topics)); ok {
			lines++
		}
	}
	return lines
}

func TestLinesPerMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Limiter{PerMinute: 3}
		if n := allowed(l, 2); n != 6 {
			t.Errorf("%d lines about two topics", n)
		}
		time.Sleep(time.Minute - 1)
		if n := allowed(l, 2); n != 0 {
			t.Errorf("%d more lines within the minute", n)
		}
		time.Sleep(time.Nanosecond)
		for _, want := range []int64{997, 0} {
			if dropped, ok := l.Allow("0"); !ok || dropped.Integer != want {
				t.Errorf("after a minute: %t, with %d dropped, want %d", ok, dropped.Integer, want)
			}
		}
	})
}

func TestTopicsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := new(Limiter)
		if n := allowed(l, 500); n != maxTopics || len(l.topics) != maxTopics {
			t.Errorf("%d lines, and %d topics are remembered", n, len(l.topics))
		}
		time.Sleep(time.Minute)
		if _, ok := l.Allow("new"); !ok {
			t.Error("old topics leave no room for a new topic")
		}
	})
}
