package wait

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		if !Sleep(ctx, time.Second) || time.Since(began) != time.Second {
			t.Errorf("a second ended after %v", time.Since(began))
		}
		if Sleep(ctx, time.Hour) || time.Since(began) != time.Minute {
			t.Errorf("an hour was cut after %v", time.Since(began))
		}
		if Sleep(ctx, 0) {
			t.Error("a context that has ended loses against no time")
		}
	})
}

func TestSendEndsWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c := make(chan int, 1)
		if !Send(ctx, c, 1) {
			t.Error("a channel with room took no value")
		}
		if Send(ctx, c, 2) {
			t.Error("a full channel took a value")
		}
		if ctx.Err() == nil {
			t.Error("Send gave up before its context ended")
		}
	})
}

func TestSignalNeverBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := make(chan struct{}, 1)
		Signal(c)
		Signal(c)
		if len(c) != 1 {
			t.Error("no signal is pending")
		}
	})
}

func TestSlowLoopMissesTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 55*time.Second)
		defer cancel()
		for range Ticks(ctx, 10*time.Second) {
			break
		}
		began := time.Now()
		var seconds []float64
		for now := range Ticks(ctx, 10*time.Second) {
			if seconds = append(seconds, now.Sub(began).Seconds()); len(seconds) == 1 {
				time.Sleep(25 * time.Second)
			}
		}
		if want := []float64{10, 35, 40}; !slices.Equal(seconds, want) {
			t.Errorf("ticks at %v, want %v", seconds, want)
		}
	})
}

func TestClosedChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := make(chan struct{})
		time.AfterFunc(time.Second, func() { close(c) })
		if before, waited, after := Closed(c), For(t.Context(), c), Closed(c); before || !waited || !after {
			t.Errorf("closed before: %v, waited: %v, closed after: %v", before, waited, after)
		}
	})
}

func TestBeatsFallTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, work := range []time.Duration{0, time.Millisecond, 999 * time.Millisecond} {
			began := time.Now()
			time.Sleep(work)
			if !Beat(t.Context(), time.Second) || time.Since(began) != time.Second {
				t.Errorf("after %v of work, the beat came at %v", work, time.Since(began))
			}
		}
	})
}
