package treecmd

import (
	"testing"
	"testing/synctest"
	"time"

	"pando/client"
)

func TestBusySourceDelaysAComparisonOnlyForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events, began := make(chan *client.Response, 100), time.Now()
		for i := range cap(events) {
			defer time.AfterFunc(time.Duration(i)*refillQuiet/2, func() { events <- nil }).Stop()
		}
		awaitRefill(events)
		if want := began.Add(10 * time.Second); !time.Now().Equal(want) {
			t.Errorf("the wait ended at %v, want %v", time.Now(), want)
		}
	})
}
