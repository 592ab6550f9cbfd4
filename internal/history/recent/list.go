// Package recent keeps a member's recent warnings, which `pando status` and the web page show.
//
// Attach makes a logger fill a List, whatever the log level is. Package logmark has the fields by
// which a caller adds or omits a line. No call of the logger waits for a file, unless the line ends
// the process. Entries name keys, users and clients, so only root may read them once there are
// passwords. Package audit collects the entries of all members.
package recent

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// perKind bounds the entries about members, and separately the entries about clients and keys.
	perKind = 256
	// MaxEntries is the greatest length of a List.
	MaxEntries = 2 * perKind
	// mergeGap is the silence after which a repeated message begins a new entry.
	mergeGap = 2 * time.Minute
)

// Entry stands for one log line, or for a run of lines with the same message.
type Entry struct {
	Member  string `json:"member,omitempty"` // set when the members' lists are merged
	Level   string `json:"level"`            // info, warn or error
	Message string `json:"message"`
	// Details are the fields of the latest line, unless an earlier line has reported a longer duration.
	Details string    `json:"details,omitempty"`
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	Count   int       `json:"count"`
	Clients bool      `json:"clients,omitempty"` // see logmark.Clients
	Routine bool      `json:"routine,omitempty"` // see logmark.Routine

	// Serial grows along a List. It is valid only within the process.
	Serial  uint64        `json:"-"`
	touched uint64        // List.changes at the latest line; unlike Last, it never goes back
	longest time.Duration // among the fields in Details
	loaded  bool          // from the file of an earlier run
}

// Public reports whether anybody may read the entry. That holds only for the routine events of this run,
// which name members and their URLs. Any warning may name a key, a user or a client.
func (e Entry) Public() bool { return e.Routine && !e.Clients && !e.loaded }

// Sort orders entries by the times at which they began.
func Sort(entries []Entry) {
	slices.SortStableFunc(entries, func(a, b Entry) int { return a.First.Compare(b.First) })
}

// List has the entries of one process. Any goroutine may call its methods.
type List struct {
	changed chan struct{} // wakes the saver, and is never closed
	saver   atomic.Pointer[saver]

	mu      sync.Mutex
	entries []Entry
	changes uint64
}

// Since returns the entries whose latest line is not older than a time.
func (l *List) Since(since time.Time) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.entries), func(e Entry) bool { return e.Last.Before(since) })
}

// add records a line. Unless the line is separate, it may continue an entry.
func (l *List) add(line Entry, separate bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.changed <- struct{}{}:
	default:
	}
	at := slices.IndexFunc(l.entries, line.continues)
	if at < 0 || separate {
		l.push(line)
		return
	}
	l.changes++
	e := &l.entries[at]
	e.Last, e.Count, e.touched = line.Last, e.Count+1, l.changes
	if line.longest >= e.longest {
		e.Details, e.longest = line.Details, line.longest
	}
}

func (e Entry) continues(earlier Entry) bool {
	return e.Message == earlier.Message && e.Clients == earlier.Clients && e.First.Sub(earlier.Last).Abs() < mergeGap
}

// push appends an entry. If its kind has no room, the entry that has been quiet for longest gives way.
func (l *List) push(entry Entry) {
	count, quietest := 0, -1
	for i, e := range l.entries {
		if e.Clients != entry.Clients {
			continue
		}
		count++
		if quietest < 0 || e.touched < l.entries[quietest].touched {
			quietest = i
		}
	}
	if count == perKind {
		l.entries = slices.Delete(l.entries, quietest, quietest+1)
	}
	l.changes++
	entry.Serial, entry.touched = l.changes, l.changes
	l.entries = append(l.entries, entry)
}

// restore puts saved entries before the present ones. A member that starts again within one process
// has some of the saved entries already.
func (l *List) restore(saved []Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	present := l.entries
	saved = slices.DeleteFunc(saved, func(s Entry) bool {
		return slices.ContainsFunc(present, func(e Entry) bool { return e.Message == s.Message && e.First.Equal(s.First) })
	})
	slices.SortStableFunc(saved, func(a, b Entry) int { return a.Last.Compare(b.Last) })
	l.entries = nil
	for _, e := range slices.Concat(saved, present) {
		l.push(e)
	}
}
