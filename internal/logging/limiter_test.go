package logging

import (
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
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

func TestTheLargestGroupRunsOutOfRoomFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		for _, dir := range []string{"/workers/", "jobs/", "/"} {
			var notes []zap.Field
			for i := range 500 {
				if note, ok := l.AllowKey(dir + strconv.Itoa(i)); ok {
					notes = append(notes, note)
				}
			}
			if n := len(notes); n < 9 || n > 10 || slices.Index(notes, LimitReached) != n-1 {
				t.Errorf("the lines about %s have the notes %v", dir, notes)
			}
		}
		if _, ok := l.AllowKey("/service/pg/leader"); !ok {
			t.Error("the rare key gets no line")
		}
	})
}

func TestClientsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		var last zap.Field
		lines := 0
		for i := range 10_000 {
			if note, ok := l.AllowClient("denied", strconv.Itoa(i), strconv.Itoa(i)); ok {
				last, lines = note, lines+1
			}
		}
		if groups := len(l.topics["denied"].groups); lines != 100 || groups != 100 || last != LimitReached {
			t.Errorf("%d lines, %d groups, and the last note is %v", lines, groups, last)
		}
	})
}
