package share

import (
	"fmt"
	"iter"
	"slices"

	"pando/store"
)

// Refusal is why a v3 request cannot be carried out: the v2 side could not hold its result.
type Refusal struct {
	Invalid bool // whatever the state is
	Text    string
}

// Error is the text, for clients.
func (r *Refusal) Error() string { return r.Text }

// Admit returns a *Refusal for a v3 transaction that the v2 side cannot follow. writes are all that
// the transaction will do. While a share is pending, the error may be ErrBusy.
func (st State) Admit(writes []Write, keys Keys) error {
	if blocksV3(st.pending, writes) {
		return ErrBusy
	}
	t := transaction{State: st, keys: keys, puts: map[string]bool{}}
	for _, w := range writes {
		if w.Delete {
			t.deletions = append(t.deletions, w)
		} else {
			t.puts[w.Key] = true
		}
	}
	for _, w := range writes {
		dir, shared := dirOf(st.dirs, w.Key)
		if w.Delete || !shared {
			continue
		}
		const because = " is shared with the v2 API: "
		if why := invalidInV2(w.Key, w.Value); why != "" {
			return &Refusal{true, dir + because + why}
		}
		if why := t.conflict(w.Key, dir); why != "" {
			return &Refusal{false, dir + because + why}
		}
	}
	return nil
}

// transaction is the writes of a v3 transaction and the state that they meet.
type transaction struct {
	State
	keys      Keys
	puts      map[string]bool
	deletions []Write
}

// The reasons why a key cannot have a value. They name only that key and a part of its path,
// because the writer may have no right to read other names.
const (
	belowPut   = "%.100s cannot be below %.100s, which the same transaction writes"
	belowValue = "%.100s cannot be below %.100s, which has a value"
	aboveValue = "%.100s cannot have a value, because there are keys below it"
)

// conflict says which value would be left above or below a key in dir; "" if none would.
func (t *transaction) conflict(key, dir string) string {
	for parent := range parents(key, dir) {
		if t.puts[parent] {
			return fmt.Sprintf(belowPut, key, parent)
		}
	}
	if replacesV2(t.pending) && t.pending.Dir == dir {
		return t.conflictInV3(key, dir)
	}
	n, reached := t.root.Lookup(inKeys(key))
	there := key[:max(0, reached-len(store.KeysPrefix))]
	if !n.Dir() && there != key && (!below(there, dir) || !t.removes(there)) {
		return fmt.Sprintf(belowValue, key, there)
	}
	return t.conflictBelow(key, t.filesFrom(key, key+"/"))
}

// conflictInV3 is conflict for a directory whose v2 side does not have all keys yet.
func (t *transaction) conflictInV3(key, dir string) string {
	for parent := range parents(key, dir) {
		if !isEmpty(t.keys(parent, parent+"\x00")) && !t.removes(parent) {
			return fmt.Sprintf(belowValue, key, parent)
		}
	}
	return t.conflictBelow(key, t.keys.below(key))
}

func (t *transaction) conflictBelow(key string, files iter.Seq2[string, string]) string {
	for file := range files {
		if !t.removes(file) {
			return fmt.Sprintf(aboveValue, key)
		}
	}
	return ""
}

// removes reports whether the transaction deletes a key.
func (t *transaction) removes(key string) bool {
	return slices.ContainsFunc(t.deletions, func(w Write) bool {
		return w.meets(key, key+"\x00") || t.lax && w.Key == key
	})
}
