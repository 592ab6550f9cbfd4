package budget

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"pando/internal/network/httpconn"
)

func anybody() QueueClient { return QueueClient{} }

// download takes a place, and keeps it for writes of the given duration until it is aborted. The
// context that it returns ends with the abort.
func download(t *testing.T, q *Queue, eachWrite time.Duration) context.Context {
	leave, err := q.Enter(t.Context(), anybody)
	if err != nil {
		t.Fatal(err)
	}
	ctx, abort := context.WithCancel(t.Context())
	go func() {
		defer leave()
		for ctx.Err() == nil {
			done := q.Writing(abort)
			select {
			case <-ctx.Done():
			case <-time.After(eachWrite):
			}
			done()
		}
	}()
	return ctx
}

func TestOnlyTheOldestStallMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue(QueueLimit{Places: 3})
		reading, older := download(t, q, httpconn.PaceTimeout-time.Second), download(t, q, time.Hour)
		time.Sleep(time.Second)
		newer := download(t, q, time.Hour)
		time.Sleep(10 * time.Minute)
		if older.Err() != nil {
			t.Fatal("a download was aborted although nobody needed its place")
		}
		download(t, q, time.Second)
		if older.Err() == nil || newer.Err() != nil {
			t.Errorf("the older stall: %v; the newer stall: %v", older.Err(), newer.Err())
		}
		q.AbortStalled()
		if newer.Err() == nil || reading.Err() != nil {
			t.Errorf("the newer stall: %v; the client that reads: %v", newer.Err(), reading.Err())
		}
	})
}

func TestAClientThatReadsAgainKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue(QueueLimit{Places: 1})
		paused := download(t, q, 2*httpconn.PaceTimeout)
		time.Sleep(2*httpconn.PaceTimeout + time.Second)
		_, err := q.Enter(t.Context(), anybody)
		if err != ErrBusy || paused.Err() != nil {
			t.Errorf("the new request: %v; the download: %v", err, paused.Err())
		}
	})
}

func TestAWaitingRequestGetsThePlaceOfAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, began := NewQueue(QueueLimit{Places: 1, Waiting: 1}), time.Now()
		download(t, q, time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_, err := q.Enter(ctx, anybody)
		if err != nil || time.Since(began) != httpconn.PaceTimeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
