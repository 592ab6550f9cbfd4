package httpapi

import (
	"net/http"
	"strconv"
	"strings"

	"pando/store"
)

const causePrevTag = `"prevTag" is compared only in a transaction: send the operation to ` + txnRoute

// conditionHeaders make a write conditional (RFC 9110, section 13.1).
var conditionHeaders = [...]string{"If-Match", "If-None-Match", "If-Unmodified-Since"}

// addConditions turns the conditions in the headers of a write into those of its command, and
// reports whether there are any. It refuses what a command cannot express.
func addConditions(r *http.Request, c *store.Command) (added bool, _ *store.Error) {
	for _, name := range conditionHeaders {
		values := r.Header[name]
		if values == nil {
			continue
		}
		if !addCondition(c, name, strings.Join(values, ",")) {
			return false, store.NewError(store.CodeCompareFailed, "this "+name+" cannot be compared: "+
				"use prevIndex or prevExist for a key, and prevTag in "+txnRoute+" for a directory", 0)
		}
		added = true
	}
	return added, nil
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
	tag := strings.Trim(value, `"`) // a shell drops the quotes
	index, _ := strconv.ParseUint(tag, 10, 64)
	if index == 0 || decimal(index) != tag || c.PrevIndex != 0 && c.PrevIndex != index {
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
	return store.NewError(store.CodeCompareFailed, "["+e.Message+": "+clientKey(e.Cause)+"]", e.Index)
}

// unconditional is the precheck of all routes but the keys: nothing that they change has an ETag.
func unconditional(w http.ResponseWriter, r *http.Request) bool {
	for _, name := range conditionHeaders {
		if r.Header[name] != nil && !isRead(r) {
			writeMessage(w, http.StatusPreconditionFailed, name+" cannot be compared on this route")
			return false
		}
	}
	return true
}
