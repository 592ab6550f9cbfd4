package treecmd

import (
	"errors"
	"time"
)

// A source counts as refilled after refillQuiet without an event, or after refillPatience.
const refillQuiet, refillPatience = time.Second, 10 * time.Second

// errReshaped ends a refill. Like keyspace.ErrGap, it makes the mirror compare both sides again.
var errReshaped = errors.New("a directory of the source was removed or replaced")

// refill is the time between an event that a mirror cannot repeat and the comparison that makes up
// for the event. The mirror repeats other events and refreshes TTLs meanwhile.
//
// The comparison waits because an import often follows the deletion of a directory. An earlier
// comparison would remove keys that are about to return, and a mirror in the opposite direction
// would repeat those removals at the source.
type refill struct {
	began, lastEvent time.Time
}

func (r *refill) awaited() bool { return !r.began.IsZero() }

// begin does not prolong a wait, so that repeated removals cannot put the comparison off for ever.
func (r *refill) begin() {
	if !r.awaited() {
		r.began = time.Now()
	}
}

func (r *refill) isOver(queuedEvents int) bool {
	quiet := queuedEvents == 0 && time.Since(r.lastEvent) >= refillQuiet
	return r.awaited() && (quiet || time.Since(r.began) >= refillPatience)
}
