package budget

import (
	"container/list"
	"sync"
	"time"
)

// Pin is an old state that an answer keeps in memory while it is read. It costs nothing until
// writes replace that state, so it is never refused.
type Pin struct {
	Account *Account
	Remote  string // the client's address
	Size    int64  // bytes of the state
	// Replaced returns how many bytes writes have replaced since, anywhere. It may return 0 if none
	// of them are of this state. It must not block.
	Replaced func() int64
	// Abort makes the writes of the answer fail, if the account has no connection. It must not block.
	Abort func()
}

// pins are those of one Budget.
type pins struct {
	mu       sync.Mutex
	all      list.List // of Pin, oldest first
	sweeping bool      // a sweep is due. It does nothing once all pins are released.
}

const sweepEvery = 20 * time.Millisecond

// Pin watches an old state. None of its functions is called after release has returned.
func (b *Budget) Pin(p Pin) (release func()) {
	b.pins.mu.Lock()
	defer b.pins.mu.Unlock()
	e := b.pins.all.PushBack(p)
	if !b.pins.sweeping {
		b.pins.sweeping = true
		time.AfterFunc(sweepEvery, b.sweep)
	}
	return func() {
		b.pins.mu.Lock()
		defer b.pins.mu.Unlock()
		b.pins.all.Remove(e)
	}
}

// sweep ends the oldest answers until the others fit. Together they keep no more than the sum of
// their states, and no more than has been replaced since the oldest began.
func (b *Budget) sweep() {
	b.pins.mu.Lock()
	defer b.pins.mu.Unlock()
	began := time.Now()
	var sum, largest int64
	for next := b.pins.all.Back(); next != nil; {
		e, p := next, next.Value.(Pin)
		next, largest = e.Prev(), max(largest, p.Size)
		replaced := p.Replaced()
		own := min(p.Size, replaced)
		if min(sum+own, replaced) <= min(max(dataCopies*largest, usualMemory), b.options.Process/4) {
			sum += own
			continue
		}
		b.pins.all.Remove(e)
		p.Account.CutOrAbort("it reads too slowly, and keeps too many old keys in memory (--memory-limit)", p.Remote, p.Abort)
	}
	if b.pins.sweeping = b.pins.all.Len() > 0; b.pins.sweeping {
		time.AfterFunc(sweepEvery+min(10*time.Since(began), searchEvery), b.sweep)
	}
}
