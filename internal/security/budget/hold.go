package budget

import (
	"math"
	"net"
	"sync/atomic"
	"time"
)

// Free is how many bytes each hold is granted even if the budget is used up.
const Free = 32 << 10

// little is the most that a connection may hold of the last eighth. It pays for an answer of Free
// bytes in JSON.
const little = 8 * Free

// Hold is the memory of one request. It must not be copied once it is used.
type Hold struct {
	Account *Account

	memory int64 // guarded by budget.mu
	// Most holds never take anything, and close without the lock.
	used, closed atomic.Bool
}

// Take charges n bytes. The error is ErrMemory, or net.ErrClosed if the hold or its account is closed.
func (h *Hold) Take(n int64) error {
	err := h.Try(n)
	if err == ErrMemory {
		return h.Account.budget.refuse(ErrMemory)
	}
	return err
}

// Try is Take for a caller that will try again: a failure is neither counted nor logged.
func (h *Hold) Try(n int64) error {
	b := h.Account.budget
	h.used.Store(true)
	var stalled []*Account
	b.mu.Lock()
	if h.memory+n > Free {
		b.measure()
	}
	limit := b.memoryLimit()
	if b.outsized != h && b.counted()+n > common(limit) || b.memory+n > b.room() {
		stalled = b.closeStalled()
	}
	err := h.checkGrowth(n, limit)
	if err == nil {
		h.add(n)
	}
	b.mu.Unlock()
	for _, a := range stalled {
		a.Cut("it has stalled, and others need the memory that it holds (" + ErrMemory.Flag + ")")
	}
	if n > Free && b.options.AwaitCollection != nil {
		b.options.AwaitCollection(int(n))
	}
	return err
}

// TrySpare charges n bytes that the caller can do without, if half of the budget stays unused.
func (h *Hold) TrySpare(n int64) bool {
	b := h.Account.budget
	h.used.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	if h.closed.Load() || h.memory+n > Free && b.counted()+n > b.memoryLimit()/2 {
		return false
	}
	h.add(n)
	return true
}

// counted is the memory to which the limit applies.
func (b *Budget) counted() int64 {
	if b.outsized == nil {
		return b.memory
	}
	return b.memory - b.outsized.memory
}

// checkGrowth decides whether the hold may grow by n bytes. It may make it the outsized one.
func (h *Hold) checkGrowth(n, limit int64) error {
	a, b := h.Account, h.Account.budget
	all, own := b.counted()+n, h.memory+n
	held := a.memory.Load() + n
	fits := all <= common(limit) || all <= limit-limit/8 && held <= limit/8 || all <= limit && held <= little
	switch {
	case a.closed || h.closed.Load():
		return net.ErrClosed
	case own <= Free, fits && b.outsized != h:
		return nil
	case (b.outsized == nil || b.outsized == h) && own <= common(b.options.Process) && b.memory+n <= b.room():
		b.outsized = h
		return nil
	}
	return ErrMemory
}

func (h *Hold) add(n int64) {
	a, b := h.Account, h.Account.budget
	if a.closed {
		return
	}
	h.memory += n
	b.memory += n
	if held := a.memory.Add(n); held > Free && held-n <= Free {
		a.moved, a.progressed = 0, time.Now()
	}
	if n < 0 && b.outsized == h && (h.memory <= Free || b.memory <= common(b.memoryLimit())) {
		b.outsized = nil
	}
}

// Give returns n bytes that were taken.
func (h *Hold) Give(n int64) {
	if n == 0 {
		return
	}
	h.Account.budget.mu.Lock()
	defer h.Account.budget.mu.Unlock()
	if h.memory > Free {
		h.Account.budget.measure()
	}
	h.add(-min(n, h.memory)) // Close may have come first
}

// Keep returns all but n bytes.
func (h *Hold) Keep(n int64) {
	h.Account.budget.mu.Lock()
	excess := h.memory - n
	h.Account.budget.mu.Unlock()
	h.Give(max(excess, 0))
}

// Close returns all that was taken. The hold can take no more.
func (h *Hold) Close() {
	h.closed.Store(true)
	if h.used.Load() {
		h.Give(math.MaxInt64)
	}
}
