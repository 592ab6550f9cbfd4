package httpconn

import (
	"testing"
	"testing/synctest"
	"time"
)

// The buffers take a step's bytes at once, and take no more until the client has read those bytes.
func TestOnlyAClientBelowTheRateMissesADeadline(t *testing.T) {
	for _, c := range []struct {
		step     int           // in pieces
		perPiece time.Duration // that the client takes
		cut      bool
	}{
		{1, PaceTimeout, false}, {4, PaceTimeout, false}, {MaxSavedTimeouts - 1, PaceTimeout, false}, {100, PaceTimeout / 20, false},
		{1, PaceTimeout * 11 / 10, true}, {4, PaceTimeout * 11 / 10, true}, {100, PaceTimeout, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s Pace
			cut := false
			for piece := range 300 {
				deadline := s.Next(PacePiece, PaceTimeout)
				if piece > 0 && piece%c.step == 0 {
					time.Sleep(time.Duration(c.step) * c.perPiece)
				}
				cut = cut || time.Now().After(deadline)
			}
			if cut != c.cut {
				t.Errorf("%+v: cut is %t", c, cut)
			}
		})
	}
}

func TestSmallWritesSaveUpLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Pace
		for range 100 {
			if left := time.Until(s.Next(100, PaceTimeout)); left != PaceTimeout {
				t.Fatalf("a write gets %v", left)
			}
		}
	})
}
