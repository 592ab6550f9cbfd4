package duration

import (
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"7d": "168h", "2 Weeks, 1 day": "360h", "1y": "8760h", "1.5 days": "36h", " 1h 30 mins\r": "90m", "-1d12h": "-36h",
		"5": "5s", "+0.25": "250ms", "010": "10s", "1e3ms": "1s", "1 000 msec": "1s", ".5h": "30m", "1.s": "1s", "3µs": "3us",
		"2562047h47m16.854775807s": "2562047h47m16.854775807s", "0.3s": "300ms",
	} {
		same, _ := time.ParseDuration(want)
		if got, err := Parse(text, time.Second); err != nil || got != same {
			t.Errorf("%q: %v, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "-", "d", "1dd", "1h30", "1,5h", "1 5m", "1 month", "--1s", "1h-1m", "293y", "200y200y", "1e99", "1e999999999s",
		"NaN", "inf", "0x10", "1/2h", "10:30", strings.Repeat("1s", 1000),
	} {
		if got, err := Parse(text, time.Second); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
	for text, taken := range map[string]bool{"0": true, "5": false, "0x": false} {
		if _, err := Parse(text, NoUnit); (err == nil) != taken {
			t.Errorf("%q without a unit: %v", text, err)
		}
	}
}
