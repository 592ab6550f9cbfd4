package httpapi

import "sync/atomic"

// chunkSize is how much of a body or an answer is in memory for its own sake.
const chunkSize = 32 << 10

// allowance is an amount of bytes that requests take from and give back to. Any
// goroutine may use it.
type allowance struct {
	limit int64
	used  atomic.Int64
}

// take reserves n bytes, and reports whether they were available.
func (a *allowance) take(n int64) bool {
	if a.used.Add(n) > a.limit {
		a.used.Add(-n)
		return false
	}
	return true
}

// give returns n bytes that were taken.
func (a *allowance) give(n int64) { a.used.Add(-n) }

// Used returns how many bytes are taken.
func (a *allowance) Used() int64 { return a.used.Load() }
