package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// register is a key as one machine that does one thing at a time would hold it.
type register struct {
	exists bool
	value  string
}

// step says whether an operation can have happened to the register at this point, and what the register holds after it.
func (r register) step(o *Op) (bool, register) {
	known := o.Outcome != Unknown
	same := r.exists == o.Had && r.value == o.Found
	switch {
	case known && !same:
		return false, r
	case o.Kind == Get || o.Outcome == Refused:
		return o.Kind != CAS || o.Outcome != Refused || !r.exists || r.value != o.Prev, r
	case o.Kind == Delete:
		return !known || r.exists, register{}
	case o.Kind == CAS && (!r.exists || r.value != o.Prev):
		return !known, r
	}
	return true, register{exists: true, value: o.Value}
}

var model = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, input, _ any) (bool, any) {
		ok, next := state.(register).step(input.(*Op))
		return ok, next
	},
}

// answersAreFresh finds an answer from a state that was already outdated when its request was sent.
func answersAreFresh(e *evidence, report reporter) {
	for _, o := range e.ordered {
		known := e.indexes.before(o.Call)
		if !o.acknowledged() && o.Index < known.Index {
			report("%v came after %v", o, known)
		}
	}
}

// keysShareAnOrder finds a write that has replaced a later one. So each key's order is that of the
// indexes, and two transactions have the same order on all their keys.
func keysShareAnOrder(e *evidence, report reporter) {
	for _, o := range e.ordered {
		advances := o.Index > e.indexes.before(o.Call).Index // or it breaks guarantee 9
		if o.acknowledged() && advances && o.Had && e.written[o.Found] >= o.Index {
			report("%v has replaced the value from index %d", o, e.written[o.Found])
		}
	}
}

// searchLimit ends the search for one key's order. A legal history takes milliseconds.
const searchLimit = 3 * time.Minute

// keysAreRegisters looks for one order of each key's operations that explains all answers, and in which
// an operation that was answered comes before those sent later. It leaves out jobs and keys with a TTL.
func keysAreRegisters(e *evidence, report reporter) {
	byKey := map[string][]*Op{}
	for _, o := range e.ops {
		if o.Kind == Get || (o.Writes() && o.Kind != Post && o.TTL == 0) {
			byKey[o.Key] = append(byKey[o.Key], o)
		}
	}
	for key, ops := range byKey {
		switch porcupine.CheckOperationsTimeout(model, operations(ops), searchLimit) {
		case porcupine.Illegal:
			report("no order explains the operations on %s:\n%s", key, transcript(ops))
		case porcupine.Unknown:
			report("no order of the %d operations on %s was found within %v", len(ops), key, searchLimit)
		}
	}
}

// operations leaves out what cannot tell anything: reads without an answer, operations that never happened, and writes of
// unknown outcome whose value nobody ever saw: every answer tells the value that was there, so such a write either did
// not happen or was replaced by another one before anybody looked. A write that somebody saw had happened by then.
func operations(ops []*Op) []porcupine.Operation {
	seen := map[string]time.Duration{} // value to the earliest time that somebody had seen it
	see := func(value string, at time.Duration) {
		if before, ok := seen[value]; !ok || at < before {
			seen[value] = at
		}
	}
	for _, o := range ops {
		if o.Had {
			see(o.Found, o.Return)
		}
		if o.Kind == CAS && o.Outcome == Unknown {
			see(o.Prev, math.MaxInt64)
		}
	}
	var history []porcupine.Operation
	for _, o := range ops {
		end := o.Return
		if o.Outcome == Never {
			continue
		}
		if o.Outcome == Unknown {
			at, ok := seen[o.Value]
			if o.Kind == Get || (o.Kind != Delete && !ok) {
				continue
			}
			end = math.MaxInt64
			if o.Kind != Delete {
				end = max(at, o.Call)
			}
		}
		history = append(history, porcupine.Operation{Input: o, Call: int64(o.Call), Return: int64(end)})
	}
	return history
}

// transcript lists the end of a history, which is where a reader looks first.
func transcript(ops []*Op) string {
	const most = 200
	ops = slices.SortedFunc(slices.Values(ops), func(a, b *Op) int { return cmp.Compare(a.Call, b.Call) })
	var b strings.Builder
	for _, o := range ops[max(0, len(ops)-most):] {
		fmt.Fprintln(&b, o)
	}
	return b.String()
}
