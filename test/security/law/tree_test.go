//go:build long

package law

import (
	"math/rand/v2"
	"path"
	"slices"
)

// The tree is small, so that random requests meet keys, permissions and each other. One directory's
// name begins with another's, and each directory has a key that v2 hides.
var (
	directories = []string{"/app", "/app/cfg", "/apps", "/top", "/top/svc", "/top/svc/run"}
	shareable   = []string{"/app", "/top", "/top/svc"}
	leaves      = below(directories, "k", "_h")
	places      = slices.Concat(directories, leaves)
)

// mappings is the directory that says what /v2/self shows to whom.
const mappings = "/_self"

var (
	// ownAddresses are the directories that apply to the clients, the most specific one first.
	ownAddresses = []string{mappings + "/127.0.0.1", mappings + "/127.0.0.0/8"}
	otherAddress = "127.0.0.9"
	mappedNames  = []string{"me", "_me"}
	mappingKeys  = below(append(ownAddresses, mappings+"/"+otherAddress), mappedNames...)
)

const (
	// toLastKey is the end of a v3 range that has no end.
	toLastKey = "\x00"
	// longTTL outlasts a run, in seconds. An expiry would be a change without a request.
	longTTL = 1_000_000
)

func below(dirs []string, names ...string) (keys []string) {
	for _, dir := range dirs {
		for _, name := range names {
			keys = append(keys, path.Join(dir, name))
		}
	}
	return keys
}

// lineage returns a key and the directories above it.
func lineage(key string) []string {
	if parent := path.Dir(key); parent != key {
		return append([]string{key}, lineage(parent)...)
	}
	return []string{key}
}

// prefixEnd returns the end of the v3 range of all keys that begin with a prefix.
func prefixEnd(prefix string) string {
	end := []byte(prefix)
	end[len(end)-1]++
	return string(end)
}

// dice make all random choices of a run.
type dice struct{ *rand.Rand }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// pick returns one of the options. An option that is listed twice is twice as likely.
func pick[T any](d dice, options ...T) T { return options[d.IntN(len(options))] }

// draft makes the choices for one request.
type draft struct {
	dice
	progress
	// focus is a key that the request stays near. Faults lie at the edges of rights, so the client
	// usually has a permission for this key, and not for all directories above it.
	focus string
	// rarity is the n of the chance, one in n, that the request has an optional part.
	rarity int
}

func newDraft(d dice, p progress, held []grant) draft {
	near := places
	if len(held) > 0 && !d.oneIn(4) {
		g := pick(d, held...)
		near = slices.DeleteFunc(slices.Clone(places), func(key string) bool { return !g.reaches(key) })
	}
	return draft{d, p, pick(d, near...), pick(d, 2, 3, 5)}
}

func (d draft) optional() bool { return d.oneIn(d.rarity) }

// key returns the focus, a directory above it, or at times any other key.
func (d draft) key() string {
	elsewhere := pick(d.dice, pick(d.dice, places, places, mappingKeys)...)
	above := pick(d.dice, lineage(d.focus)...)
	return pick(d.dice, d.focus, d.focus, d.focus, path.Dir(d.focus), above, above, above, elsewhere)
}

// number returns a small count, or an index or revision up to the one after the latest.
func (d draft) number(latest int64) int64 {
	recent := max(1, latest+1-d.Int64N(100))
	return pick(d.dice, 1+d.Int64N(3), 1+d.Int64N(latest+1), recent, recent, latest+1)
}

// lease returns the ID of one of root's latest leases, or of its next one.
func (d draft) lease() int64 { return max(1, d.leases+1-d.Int64N(3)) }
