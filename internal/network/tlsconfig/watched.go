package tlsconfig

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
)

const (
	// glance is how often the files are looked at, at most.
	glance = time.Second
	// settled is how old the time of a file's last change has to be before an unchanged time means unchanged content: file
	// systems stamp changes more coarsely than they happen.
	settled = 2 * time.Second
)

// watched is a value made from files. Any goroutine may get it.
type watched[T any] struct {
	files []file
	parse func(contents [][]byte) (*T, error)
	// Each new content is reported once: changed gets its value, or log gets the warning unusable.
	changed  func(*T)
	log      *zap.Logger
	unusable string

	value atomic.Pointer[T]
	next  atomic.Int64 // Unix nanoseconds until which nobody looks

	stale atomic.Bool // the files have changed, and cannot be used

	mu       sync.Mutex
	stamps   []fs.FileInfo // of what was read last; nil for a missing file
	lookedAt time.Time     // when the stamps were taken
	seen     string        // digests of what was read, or the error
}

// same reports whether a file cannot have changed since its last stamp.
func (w *watched[T]) same(last, now fs.FileInfo) bool {
	return os.SameFile(last, now) && last.Size() == now.Size() && last.ModTime().Equal(now.ModTime()) &&
		w.lookedAt.Sub(last.ModTime()) > settled
}

// load makes the first value, before anybody else has w.
func (w *watched[T]) load() error {
	now := time.Now()
	w.stamps, w.lookedAt = w.stat(), now
	value, seen, err := w.read()
	if err != nil {
		return err
	}
	w.seen = seen
	w.value.Store(value)
	w.next.Store(now.Add(glance).UnixNano())
	return nil
}

// get returns the value of the newest files that could be used.
func (w *watched[T]) get() *T {
	// While one looks, the others go on with what there is.
	now := time.Now()
	left := time.Duration(w.next.Load() - now.UnixNano()) // more than a glance if the clock was set back
	if (left <= 0 || left > glance) && w.mu.TryLock() {
		w.look(now)
		w.next.Store(now.Add(glance).UnixNano())
		w.mu.Unlock()
	}
	return w.value.Load()
}

// isStale reports whether get returns the value of earlier files. w may be nil.
func (w *watched[T]) isStale() bool {
	if w == nil {
		return false
	}
	w.get()
	return w.stale.Load()
}

// look wants the lock held.
func (w *watched[T]) look(now time.Time) {
	stamps := w.stat()
	if slices.EqualFunc(w.stamps, stamps, w.same) {
		return
	}
	w.stamps, w.lookedAt = stamps, now // taken before the files are read: what changes meanwhile is found the next time
	value, seen, err := w.read()
	if seen == w.seen {
		return
	}
	w.seen = seen
	w.stale.Store(err != nil)
	if err != nil {
		w.log.Warn(w.unusable, zap.Error(err))
		return
	}
	w.value.Store(value)
	w.changed(value)
}

func (w *watched[T]) stat() []fs.FileInfo {
	all := make([]fs.FileInfo, len(w.files))
	for i, f := range w.files {
		all[i], _ = os.Stat(f.path) // nil after an error, which read reports
	}
	return all
}

// read returns the value, and what tells the contents, or the error, from others.
func (w *watched[T]) read() (value *T, seen string, err error) {
	var contents [][]byte
	for _, f := range w.files {
		text, err := f.read()
		if err != nil {
			return nil, err.Error(), err
		}
		contents = append(contents, text)
		seen += fmt.Sprintf("%x", sha256.Sum256(text))
	}
	value, err = w.parse(contents)
	return value, seen, err
}
