package share

import (
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"pando/store"
)

// Sharing is what is shared, and the v2 side of it.
type Sharing struct {
	store *store.Store
	// refused is the pending share that a step refused last, for the proposers of further steps.
	refused struct {
		dir string
		why *store.Error
	}
}

// New returns the Sharing of a store, which has the list.
func New(s *store.Store) *Sharing { return &Sharing{store: s} }

// Any reports whether the published state shares anything. Any goroutine may call it.
func (s *Sharing) Any() bool { return len(s.store.View().Shares) > 0 }

// Active reports whether the applied state shares anything.
func (s *Sharing) Active() bool { return len(s.store.Shares()) > 0 }

// Publish shows the v2 side as of an entry that has changed both sides.
func (s *Sharing) Publish(index, term uint64) { s.store.Publish(index, term) }

// Write is a change of keys of the v3 API.
type Write struct {
	Key, End string // End is that of a range of keys that are deleted, and "" for one key
	Value    string
	Delete   bool
	// Refresh marks one that is only carried out if a lease hangs on the key: it would end the key, which has another clock now.
	Refresh bool
}

// NoEnd is the End of a range that has all keys from its first on.
const NoEnd = "\x00"

// meets reports whether the write is about a key in [from, end).
func (w Write) meets(from, end string) bool {
	if w.End == "" {
		return from <= w.Key && w.Key < end
	}
	return w.Key < end && (w.End == NoEnd || max(from, w.Key) < w.End)
}

// has is State.Has of the applied state.
func (s *Sharing) has(key string) bool { return State{dirs: s.store.Shares()}.Has(key) }

// dirOf returns the one of the directories that a key is in.
func dirOf(dirs []string, key string) (dir string, ok bool) {
	for _, dir := range dirs {
		if below(key, dir) {
			return dir, true
		}
	}
	return "", false
}

func below(key, dir string) bool {
	return len(key) > len(dir) && key[len(dir)] == '/' && key[:len(dir)] == dir
}

// overlap reports whether two paths are the same, or one lies below the other.
func overlap(a, b string) bool { return a == b || below(a, b) || below(b, a) }

// parents lists the directories between dir and a key below it.
func parents(key, dir string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := len(dir) + 1; i < len(key); i++ {
			if key[i] == '/' && !yield(key[:i]) {
				return
			}
		}
	}
}

// keysBelow is the range of all keys below a directory.
func keysBelow(dir string) Write { return Write{Key: dir + "/", End: dir + "0", Delete: true} }

// invalidInV2 says why v2 programs could not name a key or read its value, "" if they can.
func invalidInV2(key, value string) string {
	switch {
	case path.Clean(key) != key || !utf8.ValidString(key):
		return fmt.Sprintf("%.100q is not a path that v2 programs can name", key)
	case strings.Count(key, "/") > store.MaxElements:
		return fmt.Sprintf("%.100s... has more than %d elements, which v2 programs cannot name", key, store.MaxElements)
	case !utf8.ValidString(value):
		return fmt.Sprintf("the value of %.100s is not UTF-8, which the JSON of /v2/keys cannot show", key)
	}
	return ""
}

// withDir and without return the list with a directory more or less.
func withDir(list []string, dir string) []string {
	list = append(slices.Clone(list), dir)
	slices.Sort(list)
	return list
}

func without(list []string, dir string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other == dir })
}

// inKeys is the path of a key in the store.
func inKeys(key string) string { return store.KeysPrefix + key }

// keyOf is the reverse; ok is false for etcd's own records.
func keyOf(path string) (key string, ok bool) {
	key, ok = strings.CutPrefix(path, store.KeysPrefix)
	return key, ok && (key == "" || key[0] == '/')
}
