// Package moments finds lost wake-ups. It repeats a wait, and each time puts the awaited change before
// another of the calls that the waiting code makes.
package moments

import (
	"fmt"
	"sync"
	"testing"
)

// Moment is the place of the change in one run. Any goroutine may call its methods.
type Moment struct {
	// Change makes the change. A test sets it before the first call. It must not use the Moment.
	Change func()

	mu    sync.Mutex
	calls int // that come before the change
	made  bool
	last  bool // no call was left for the change
}

// Each runs a subtest for each call, and one in which the change comes after all calls.
func Each(t *testing.T, run func(*testing.T, *Moment)) {
	t.Helper()
	for calls := 0; ; calls++ {
		m := &Moment{calls: calls}
		passed := t.Run(fmt.Sprint(calls), func(t *testing.T) { run(t, m) })
		if m.last && calls == 0 {
			t.Fatal("the wait has made no call")
		}
		if !passed || m.last || calls == maxCalls {
			return
		}
	}
}

// maxCalls ends the loop if -run leaves out the last subtest.
const maxCalls = 200

// Call is for a fake to call before each of its methods.
func (m *Moment) Call() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.calls == 0 && !m.made {
		m.made = true
		m.Change()
	}
	m.calls--
}

// Passed reports whether the change has been made.
func (m *Moment) Passed() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.made
}

// Waiting says that the code is waiting now. It makes the change, unless a call has done so.
func (m *Moment) Waiting() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.made {
		m.made, m.last = true, true
		m.Change()
	}
}
