package keysapi

import (
	"net/http"

	"pando/httpapi/internal/wire"
	"pando/store"
)

// addConditions turns the conditions in the headers of a write into those of its command, and
// reports whether there are any. It refuses what a command cannot express.
func addConditions(r *http.Request, c *store.Command, v *store.View) (added bool, _ *store.Error) {
	for _, name := range wire.ConditionHeaders {
		value := wire.ConditionOf(r, name)
		if value == "" || (name == "If-None-Match" && matchesNoMore(r, c, v)) {
			continue
		}
		if !addCondition(c, name, value) {
			return false, store.NewError(store.CodeCompareFailed, "this "+name+" cannot be compared: "+
				"use prevIndex or prevExist for a key, and prevTag in "+wire.TxnRoute+" for a directory", 0)
		}
		added = true
	}
	return added, nil
}

// matchesNoMore reports whether a key has none of the tags in If-None-Match, and can never get one.
// A key only ever gets indexes above that of v, so the command needs no condition then.
func matchesNoMore(r *http.Request, c *store.Command, v *store.View) bool {
	known := knownTags(r.Header["If-None-Match"])
	n, _ := v.Lookup(c.Path)
	switch {
	case known.isEmpty():
		return true
	case known.hasStar() || known.newest() > v.Index:
		return false
	}
	return n == nil || (!n.Dir() && !known.has(n.Modified()))
}

// addCondition reports whether the store will compare the condition, beside those that c has.
func addCondition(c *store.Command, name, value string) bool {
	creates := c.PrevExist != nil && !*c.PrevExist
	switch {
	case name == "If-None-Match" && value == "*" && c.Method == http.MethodPut:
		alone := c.PrevIndex == 0 && c.PrevValue == "" && (c.PrevExist == nil || creates)
		c.PrevExist = new(false)
		return alone
	case name != "If-Match" || c.Method == http.MethodPost || creates:
		return false
	case value == "*":
		c.PrevExist = new(true)
		return true
	}
	index := indexIn(value)
	if index == 0 || (c.PrevIndex != 0 && c.PrevIndex != index) {
		return false
	}
	c.PrevIndex = index
	return c.Method == http.MethodDelete || !c.Dir // a swap would make a file
}

// asFailedCondition is the error of a write with a condition in its headers. A key that is missing,
// or has become a directory, does not have the ETag either.
func asFailedCondition(e *store.Error) *store.Error {
	if e.Code != store.CodeKeyNotFound && e.Code != store.CodeNotFile {
		return e
	}
	return store.NewError(store.CodeCompareFailed, "["+e.Message+": "+wire.ClientKey(e.Cause)+"]", e.Index)
}
