package wait

import (
	"context"
	"runtime"
	"time"
)

const (
	// clockBytes is how much work is done between two looks at the clock.
	clockBytes = 32 << 10
	// stint is how long work runs before it lets other goroutines run.
	stint = 200 * time.Microsecond
	// ordinaryBytes is how much work is done without a sleep. Nearly every response is shorter.
	ordinaryBytes = 8 << 20
	// Longer work sleeps after stintsPerRest stints. The runtime makes a rest last about a millisecond.
	stintsPerRest = 4
	rest          = 50 * time.Microsecond
)

// Pacer makes long work, such as a listing, a snapshot or a hash, leave room for short requests.
//
// The work yields after each stint, which costs nothing on an idle server. Very long work also
// sleeps. After a mere yield, the processor resumes the work before it looks for goroutines that
// wait on another processor, and those can wait for tens of milliseconds behind the garbage collector.
//
// The zero value is ready for use by one goroutine.
type Pacer struct {
	done, looked int64 // bytes in all, and at the last look at the clock
	stints       int
	began        time.Time // of the current stint
}

// Worked notes that so many bytes were encoded, compared or hashed. It may yield or sleep.
func (p *Pacer) Worked(bytes int) {
	p.done += int64(bytes)
	if p.done-p.looked < clockBytes {
		return
	}
	p.looked = p.done
	if time.Since(p.began) < stint {
		return
	}
	p.stints++
	if p.done > ordinaryBytes && p.stints%stintsPerRest == 0 {
		time.Sleep(rest)
	} else {
		runtime.Gosched()
	}
	p.began = time.Now()
}

// Pace returns the method Worked of a new Pacer, as a function that fails once ctx has ended.
func Pace(ctx context.Context) func(bytes int) error {
	var p Pacer
	return func(bytes int) error {
		p.Worked(bytes)
		return ctx.Err()
	}
}
