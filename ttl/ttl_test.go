package ttl_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"pando/test/harness/seeds/property"
	"pando/ttl"
)

var paths = rapid.Custom(func(t *rapid.T) string {
	elements := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "ab", "a-", "a0"}), 1, 3).Draw(t, "elements")
	return "/" + strings.Join(elements, "/")
})

// due lists a map in the order in which its paths are due.
func due(m map[string]int64) []string {
	return slices.SortedFunc(maps.Keys(m), func(a, b string) int {
		return cmp.Or(cmp.Compare(m[a], m[b]), strings.Compare(a, b))
	})
}

// TestModel runs random calls against a map, and at the end takes everything out in order.
func TestModel(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		x, m := ttl.New(), map[string]int64{}
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				path, at := paths.Draw(t, "path"), rapid.Int64Range(-3, 3).Draw(t, "expiration")
				x.Set(path, at)
				m[path] = at
			},
			"remove": func(t *rapid.T) {
				path := paths.Draw(t, "path")
				x.Remove(path)
				delete(m, path)
			},
			"": func(t *rapid.T) {
				path, at, ok := x.Next()
				if x.Len() != len(m) || ok != (len(m) > 0) || ok && (path != due(m)[0] || at != m[path]) {
					t.Fatalf("next of %d is %q at %d; the model says %v", x.Len(), path, at, m)
				}
			},
		})
		for _, want := range due(m) {
			path, _, ok := x.Next()
			if !ok || path != want {
				t.Fatalf("next is %q, want %q", path, want)
			}
			x.Remove(path)
		}
	})
}
