package wire

import (
	"net/http"
	"sync/atomic"
)

// ChunkSize is how much of a body or an answer is in memory for its own sake.
const ChunkSize = 32 << 10

// Allowance is an amount of bytes that requests take from and give back to. Any
// goroutine may use it.
type Allowance struct {
	Limit int64
	// AwaitTurn waits until bytes that were taken may be copied, and returns the
	// function that ends their turn, or nil if it has given up.
	AwaitTurn func(w http.ResponseWriter, r *http.Request, bytes int64) (done func())

	used atomic.Int64
}

// Take reserves n bytes, and reports whether they were available.
func (a *Allowance) Take(n int64) bool {
	if a.used.Add(n) > a.Limit {
		a.used.Add(-n)
		return false
	}
	return true
}

// Give returns n bytes that were taken.
func (a *Allowance) Give(n int64) { a.used.Add(-n) }

// Used returns how many bytes are taken.
func (a *Allowance) Used() int64 { return a.used.Load() }
