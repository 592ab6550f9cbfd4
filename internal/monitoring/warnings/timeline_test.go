package warnings

import (
	"fmt"
	"runtime"
	"testing"
	"time"
)

// flood returns warnings about so many clients, with a gap between each warning and the next.
func flood(clients int, gap time.Duration) (entries []Entry) {
	for i := range clients {
		at := time.Unix(0, 0).Add(time.Duration(i) * gap)
		entries = append(entries, Entry{
			Message: "wrong password", Details: fmt.Sprint("user=app from=host", i), Clients: true, First: at, Last: at,
		})
	}
	return entries
}

// Each pass over the entries allocates memory. Unlike time, that does not depend on the machine's load.
func TestCostOfBriefIsLinear(t *testing.T) {
	allocated := func(lines []Entry) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		Brief(lines)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	one, five := allocated(flood(perKind, 0)), allocated(flood(5*perKind, 0))
	if five > 10*one {
		t.Errorf("the entries of one member take %d bytes, and the entries of five members take %d", one, five)
	}
}

// Simultaneous warnings should cost about as much as warnings that are an hour apart.
func BenchmarkLines(b *testing.B) {
	for _, gap := range []time.Duration{0, time.Hour} {
		b.Run(fmt.Sprint("gap=", gap), func(b *testing.B) {
			for b.Loop() {
				Lines(flood(5000, gap))
			}
		})
	}
}
