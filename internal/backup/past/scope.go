package past

import (
	"encoding/binary"
	"hash/maphash"
	"strings"
	"unicode/utf8"

	"pando/store"
)

// Scope says which values of a State are wanted: that of a clean key, those of its children, and
// with Recursive all below it. The key of the root is "".
//
// Writes to other keys take an index only if they succeed. So a replay needs all names, and has to
// know which values are equal. It keeps a digest in place of each value outside the scope.
type Scope struct {
	Key       string
	Recursive bool
	Next      bool // State.Next is wanted too
}

// names reports whether a client who may read the scope may learn that a path of the store exists.
func (s Scope) names(path string) bool {
	dir := store.KeysPrefix + s.Key
	return path == dir || (s.Recursive && within(path, dir))
}

// digestBytes is the length of a digest. Its seed is secret, so no client can make two collide.
const digestBytes = 8

// abridger returns the function for store.Store.Abridge.
func (s Scope) abridger() func(path, value string) string {
	// A snapshot has the exact bytes of a name that is no UTF-8 only after all that is below it.
	if i := strings.IndexRune(s.Key, utf8.RuneError); i >= 0 {
		s.Key, s.Recursive = s.Key[:strings.LastIndexByte(s.Key[:i], '/')], true
	}
	dir, seed := store.KeysPrefix+s.Key, maphash.MakeSeed()
	return func(path, value string) string {
		wanted := within(path, dir) && (s.Recursive || strings.LastIndexByte(path, '/') <= len(dir))
		if wanted || len(value) <= digestBytes || !within(path, store.KeysPrefix) {
			return value
		}
		return string(binary.LittleEndian.AppendUint64(nil, maphash.String(seed, value)))
	}
}
