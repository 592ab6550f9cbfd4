package treecmd

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBusySourceDelaysAComparisonOnlyForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r refill
		began := time.Now()
		for i := 0; i < 100 && !r.isOver(0); i++ {
			r.begin() // each event is another removal
			r.lastEvent = time.Now()
			<-time.After(refillQuiet / 2)
		}
		if want := began.Add(10 * time.Second); !time.Now().Equal(want) {
			t.Errorf("the wait ended at %v, want %v", time.Now(), want)
		}
	})
}
