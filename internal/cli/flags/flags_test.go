package flags

import (
	"testing"
	"time"
)

func TestLastNumberOfADurationHasTheNextUnit(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"90": 90 * time.Second, "1m30": 90 * time.Second, "1h30": 90 * time.Minute, "1 Hour 30": 90 * time.Minute,
		"1h1m1": 3661 * time.Second, "1d12": 36 * time.Hour, "1w1": 192 * time.Hour,
		"1s500": 0, "1y6": 0, "1x30": 0, // refused
	} {
		var got Duration
		if err := got.Set(text); time.Duration(got) != want || (err != nil) != (want == 0) {
			t.Errorf("%q is %v with the error %v, want %v", text, &got, err, want)
		}
	}
}
