package keycount

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"pando/test/harness/seeds/property"
)

// version is the sorted keys of one revision. It counts how many of them are visited, and calls
// between before each step.
type version struct {
	keys    []string
	visited int
	between func()
}

func (v *version) within(from, end []byte) []string {
	first, _ := slices.BinarySearch(v.keys, string(from))
	last := len(v.keys)
	if len(end) > 0 {
		last, _ = slices.BinarySearch(v.keys, string(end))
	}
	return v.keys[first:max(first, last)]
}

func (v *version) Count(from, end []byte) (int, error) {
	n, _, err := v.First(from, end, len(v.keys))
	return n, err
}

func (v *version) First(from, end []byte, limit int) (n int, last []byte, err error) {
	if v.between != nil {
		v.between()
	}
	keys := v.within(from, end)
	if n = min(len(keys), limit); n > 0 {
		last = []byte(keys[n-1])
	}
	v.visited += n
	return n, last, nil
}

func name(i int) []byte { return fmt.Appendf(nil, "%07d", i) }

// TestAgainstEveryVersion uses spans and a log so short that they change all the time. Writes and
// other counts come between the steps of a count.
func TestAgainstEveryVersion(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		x := New()
		x.spanKeys, x.logBytes = 8, rapid.IntRange(0, 300).Draw(t, "log")*changeBytes
		x.Resume(0)
		history, key := [][]string{nil}, rapid.IntRange(0, 200)
		write := func(t *rapid.T) {
			keys, create := slices.Clone(history[len(history)-1]), rapid.IntRange(0, 2).Draw(t, "create") > 0
			first := key.Draw(t, "first")
			for i := range rapid.IntRange(1, 60).Draw(t, "keys") {
				k := name(first + i)
				if at, found := slices.BinarySearch(keys, string(k)); create && !found {
					keys = slices.Insert(keys, at, string(k))
					x.Change(int64(len(history)), k, 1)
				} else if !create && found {
					keys = slices.Delete(keys, at, at+1)
					x.Change(int64(len(history)), k, -1)
				}
			}
			history = append(history, keys)
		}
		count := func(t *rapid.T, between func()) {
			revision := len(history) - 1 - rapid.IntRange(0, len(history)-1).Draw(t, "age")
			from, end := name(key.Draw(t, "from")), name(key.Draw(t, "end"))
			if rapid.Bool().Draw(t, "unbounded") {
				end = nil
			}
			v := &version{keys: history[revision], between: between}
			if got, _ := x.Count(from, end, int64(revision), v); got != len(v.within(from, end)) {
				t.Fatalf("[%s, %s) at %d: %d keys, want %d", from, end, revision, got, len(v.within(from, end)))
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"write":            write,
			"count":            func(t *rapid.T) { count(t, nil) },
			"count and writes": func(t *rapid.T) { count(t, func() { write(t) }) },
			"two counts":       func(t *rapid.T) { count(t, func() { count(t, nil) }) },
			"": func(t *rapid.T) {
				for i, s := range x.spans[1:] {
					if before := x.spans[i]; before.start >= s.start || !x.wellFilled(max(before.keys, s.keys)) {
						t.Fatalf("%+v follows %+v", s, before)
					}
				}
			},
		})
	})
}

// TestCountVisitsFewKeys: once the keys have been counted, a count visits two spans, also at a
// revision after which keys were created everywhere.
func TestCountVisitsFewKeys(t *testing.T) {
	x, v := New(), &version{}
	for i := range 100_000 {
		v.keys = append(v.keys, string(name(2*i)))
	}
	x.Resume(1)
	if n, _ := x.Count(nil, nil, 1, v); n != len(v.keys) {
		t.Fatalf("%d keys", n)
	}
	for i := range 2000 {
		x.Change(int64(2+i), name(100*i+1), 1)
	}
	v.visited = 0
	if n, _ := x.Count(name(1000), name(199_000), 1, v); n != 99_000 || v.visited > 2*spanKeys {
		t.Errorf("%d keys, of which %d were visited", n, v.visited)
	}
}
