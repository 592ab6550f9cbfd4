// Package ttl keeps the paths that have a TTL, ordered by (expiration, path): what is due first, and what lies below a
// directory that goes away.
//
// It promises that every call costs the logarithm of the number of paths with a TTL. It never reads a clock:
// the caller says what time it is by where it stops.
//
// It asks that paths are clean (absolute, no trailing slash), and that one goroutine at a time changes an Index.
// Several may read it while none does.
package ttl

import (
	"iter"

	"github.com/tidwall/btree"
)

// entry is one path and when it is due, in nanoseconds since 1970.
type entry struct {
	expiration int64
	path       string
	renewed    bool // the entry has replaced an earlier entry for its path
}

// Index holds paths, each with the time at which it is due. The zero value is not ready; New returns one that is.
type Index struct {
	// trees is always a *trees. If the field had that type, Go would compile the 300 methods of the
	// generic B-trees again in every package that can reach an Index. Inlining a function that uses
	// the B-trees has the same effect. An interface with methods would make ByTime allocate.
	trees any
}

// trees holds the same paths in two orders.
type trees struct {
	byPath btree.Map[string, int64]
	byTime *btree.BTreeG[entry]
}

// New returns an empty index.
//
//go:noinline
func New() *Index {
	return &Index{&trees{byTime: btree.NewBTreeGOptions(before, btree.Options{NoLocks: true})}}
}

func byPath(x *Index) *btree.Map[string, int64] { return &x.trees.(*trees).byPath }
func byTime(x *Index) *btree.BTreeG[entry]      { return x.trees.(*trees).byTime }

func before(a, b entry) bool {
	if a.expiration != b.expiration {
		return a.expiration < b.expiration
	}
	return a.path < b.path
}

// Set adds a path, or changes when it is due: expiration is in nanoseconds since 1970.
func (x *Index) Set(path string, expiration int64) {
	old, replaced := byPath(x).Set(path, expiration)
	if replaced {
		byTime(x).Delete(entry{expiration: old, path: path})
	}
	byTime(x).Set(entry{expiration, path, replaced})
}

// Remove takes a path out. Nothing happens if it is not there.
func (x *Index) Remove(path string) {
	if expiration, ok := byPath(x).Delete(path); ok {
		byTime(x).Delete(entry{expiration: expiration, path: path})
	}
}

// Next returns the path that is due first; of several that are due at once, the first in byte order. ok is false if the
// index is empty.
func (x *Index) Next() (path string, expiration int64, ok bool) {
	e, ok := byTime(x).Min()
	return e.path, e.expiration, ok
}

// NextWasRenewed reports whether the path that Next returns has been set more than once.
func (x *Index) NextWasRenewed() bool {
	e, _ := byTime(x).Min()
	return e.renewed
}

// Last returns the latest expiration, or 0 if the index is empty.
func (x *Index) Last() int64 {
	e, _ := byTime(x).Max()
	return e.expiration
}

// ByTime lists the paths and their expirations in the order of Next.
func (x *Index) ByTime() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) { x.scan(yield) }
}

//go:noinline
func (x *Index) scan(yield func(string, int64) bool) {
	byTime(x).Scan(func(e entry) bool { return yield(e.path, e.expiration) })
}

// From returns the first path in byte order that is not before from. ok is false if there is none.
func (x *Index) From(from string) (path string, expiration int64, ok bool) {
	byPath(x).Ascend(from, func(p string, e int64) bool {
		path, expiration, ok = p, e, true
		return false
	})
	return path, expiration, ok
}

// Len is the number of paths.
//
//go:noinline
func (x *Index) Len() int { return byPath(x).Len() }
