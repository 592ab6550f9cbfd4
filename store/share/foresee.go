package share

import (
	"path"

	"pando/store"
)

// postedName is as long as the name that a POST gives its file.
const postedName = "/00000000000000000000"

// Foresee returns what a v2 command would write on the v3 side if it succeeded. A refresh counts as
// nothing, so that keys can be kept alive while there is no room.
func (st State) Foresee(c *store.Command) []Write {
	key, ok := keyOf(path.Clean(c.Path))
	if c.Method == store.MethodPost {
		key += postedName
	}
	switch {
	case !ok:
	case c.Method == store.MethodDelete && c.Recursive:
		return removeBelow(st.dirs, key)
	case !st.Has(key), c.Method == store.MethodQGet, c.Refresh != nil && *c.Refresh:
	default:
		return []Write{{Key: key, Value: c.Val, Delete: c.Dir || c.Method == store.MethodDelete}}
	}
	return nil
}

// Survey calls write with each change that a command of Begins would make, and with the side that
// it is copied from.
func (st State) Survey(c *store.Command, keys Keys, write func(from string, w Write)) {
	if st.Touches(c.Path) {
		return
	}
	keep := st.winner(c, keys)
	if keep == "" {
		return
	}
	for p := range st.pairs(keys, c.Path, c.Path+"/") {
		if p.v2 != p.v3 {
			write(keep, p.side(keep))
		}
	}
}

// winner is the side that a command of Begins copies from; "" if the sides have to be equal.
func (st State) winner(c *store.Command, keys Keys) string {
	switch {
	case c.PrevValue != "":
		return c.PrevValue
	case isEmpty(keys.below(c.Path)):
		return KeepV2
	case isEmpty(st.filesFrom(c.Path, c.Path+"/")):
		return KeepV3
	}
	return ""
}
