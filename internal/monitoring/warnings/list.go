// Package warnings keeps a member's recent warnings, which `pando status` and the web page show.
//
// Attach makes a logger fill a List, whatever the log level is. Package logging has the fields by
// which a caller adds or omits a line. No call of the logger waits for a file, unless the line ends
// the process. Entries name keys, users and clients, so only root may read them once there are
// passwords. Package audit collects the entries of all members.
//
// One rule, giveWay, bounds both a member's List and the Brief timeline of a cluster: when room is
// short, the largest group of similar entries is merged first.
package warnings

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"pando/internal/wait"
)

const (
	// perKind bounds the entries about members, and separately the entries about clients and keys.
	perKind = 256
	// MaxEntries is the greatest length of a List.
	MaxEntries = 2 * perKind
	// perClient bounds the entries of one client with one message, such as a monitor's.
	perClient = 3
	// staleAfter is the silence after which an entry is no longer worth merging newer entries for.
	staleAfter = 30 * 24 * time.Hour
	// mergeGap is the silence after which a repeated message begins a new entry.
	mergeGap = 2 * time.Minute
)

// Entry stands for one log line, or for several lines with the same message.
type Entry struct {
	Member  string `json:"member,omitempty"` // set when the members' lists are merged
	Level   string `json:"level"`            // info, warn or error
	Message string `json:"message"`
	// Details are the fields of the latest line, unless an earlier line has reported a longer duration.
	// An entry about several clients or keys has only the fields that they share.
	Details string    `json:"details,omitempty"`
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	Count   int       `json:"count"`
	Clients bool      `json:"clients,omitempty"` // see logging.MarkClients
	Routine bool      `json:"routine,omitempty"` // see logging.MarkRoutine

	// Serial grows along a List. It is valid only within the process.
	Serial   uint64        `json:"-"`
	touched  uint64        // List.changes at the latest line; unlike Last, it never goes back
	longest  time.Duration // among the fields in Details
	likeness [degrees]unique.Handle[string]
	loaded   bool // from the file of an earlier run
}

// Public reports whether anybody may read the entry. That holds only for the routine events of this run,
// which name members and their URLs. Any warning may name a key, a user or a client.
func (e Entry) Public() bool { return e.Routine && !e.Clients && !e.loaded }

// List has the entries of one process. Any goroutine may call its methods.
type List struct {
	changed chan struct{} // wakes the saver, and is never closed
	saver   atomic.Pointer[saver]

	mu      sync.Mutex
	entries []*Entry
	changes uint64
}

// Since returns the entries whose latest line is not older than a time.
func (l *List) Since(since time.Time) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return copies(filter(l.entries, func(e *Entry) bool { return !e.Last.Before(since) }))
}

// add records a line. Each expiry gets its own entry, and any other line may continue an entry.
func (l *List) add(line *Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wait.Signal(l.changed)
	at := slices.IndexFunc(l.entries, line.continues)
	if at < 0 || line.isExpiry() {
		l.push(line)
		return
	}
	l.changes++
	line.touched = l.changes
	l.entries[at].absorb(line)
}

func (e *Entry) continues(earlier *Entry) bool {
	return e.likeness == earlier.likeness && e.Message == earlier.Message && e.First.Sub(earlier.Last).Abs() < mergeGap
}

// push appends an entry, and keeps the list within its bounds.
func (l *List) push(entry *Entry) {
	l.changes++
	entry.Serial, entry.touched = l.changes, l.changes
	l.entries = append(l.entries, entry)
	kind := filter(l.entries, func(e *Entry) bool { return e.Clients == entry.Clients })
	repeats := filter(kind, func(e *Entry) bool { return e.likeness == entry.likeness })
	switch quietest := slices.MinFunc(kind, byAge); {
	case len(repeats) > perClient && entry.Clients && entry.Level != "info":
		l.entries = remove(l.entries, giveWay(repeats))
	case len(kind) > perKind && entry.Last.Sub(quietest.Last) > staleAfter:
		l.entries = remove(l.entries, quietest)
	case len(kind) > perKind:
		l.entries = remove(l.entries, giveWay(kind))
	}
}

// restore puts saved entries before the present ones. A member that starts again within one process
// has some of the saved entries already.
func (l *List) restore(saved []Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	present := copies(l.entries)
	saved = slices.DeleteFunc(saved, func(s Entry) bool {
		return slices.ContainsFunc(present, func(e Entry) bool { return e.Message == s.Message && e.First.Equal(s.First) })
	})
	Sort(saved)
	l.entries = nil
	Sort(present)
	for _, e := range slices.Concat(saved, present) {
		e.classify()
		l.push(&e)
	}
}
