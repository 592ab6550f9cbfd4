package share

import (
	"path"
	"testing"

	"pgregory.net/rapid"

	"pando/store"
	"pando/test/harness/seeds/property"
	"pando/tree"
)

// countExpiring is State.Expiring, by a look at each key.
func countExpiring(st State, dir string, n *tree.Node, expires bool) (keys, nameBytes int64) {
	for child := range n.Children() {
		key := path.Join(dir, child.Name())
		if child.Dir() {
			k, b := countExpiring(st, key, child, expires || child.Expiration() != 0)
			keys, nameBytes = keys+k, nameBytes+b
		} else if expires && st.Has(key) {
			keys, nameBytes = keys+1, nameBytes+int64(len(key))
		}
	}
	return keys, nameBytes
}

func TestKeysBelowATTLAreCountedAndForeseen(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		s := store.New(store.Options{})
		sharing, dir := New(s), rapid.SampledFrom([]string{"/a", "/a/bb", "/bb/a"}).Draw(t, "share")
		for step := range 40 {
			c := store.Command{Method: store.MethodPut, Path: inKeys(rapid.StringMatching(`(/(a|bb)){1,3}(/[c-e])?`).Draw(t, "key"))}
			if rapid.IntRange(0, 4).Draw(t, "update") == 0 {
				c.Dir, c.PrevExist = true, new(true)
			}
			c.Expiration = rapid.SampledFrom([]int64{0, 1 << 62}).Draw(t, "expiration")
			if step == 20 {
				c = Begins(dir, "")
			}
			before, foreseen := sharing.Applied().Expiring(), sharing.Applied().WouldExpire(&c)
			accepted := true
			if step == 20 {
				s.SetShares([]string{dir})
			} else {
				accepted = s.Apply(1, 1, c).Err == nil
			}
			st := sharing.Applied()
			after := st.Expiring()
			if keys, nameBytes := countExpiring(st, "/", store.Keys(st.root, ""), false); after.Keys != keys || after.NameBytes != nameBytes {
				t.Fatalf("after %+v the count is %+v, want %d keys with %d bytes", c, after, keys, nameBytes)
			}
			addsNoKey := step == 20 || (c.Dir && c.Expiration != 0)
			if accepted && addsNoKey && after.NameBytes != before.NameBytes+foreseen.NameBytes {
				t.Fatalf("%+v has turned %+v into %+v, and %+v was foreseen", c, before, after, foreseen)
			}
		}
	})
}
