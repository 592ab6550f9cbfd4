package history

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// at makes an operation on key /k from its times in ms.
func at(call, ret int, o Op) *Op {
	o.Call, o.Return = time.Duration(call)*time.Millisecond, time.Duration(ret)*time.Millisecond
	if o.Key == "" {
		o.Key = "/k"
	}
	return &o
}

func read(call, ret int, value string) *Op {
	if value == "" {
		return at(call, ret, Op{Kind: Get, Outcome: Refused})
	}
	return at(call, ret, Op{Kind: Get, Had: true, Found: value})
}

func put(call, ret int, value, before string) *Op {
	return at(call, ret, Op{Kind: Put, Value: value, Had: before != "", Found: before})
}

func lost(call int, o Op) *Op {
	o.Outcome = Unknown
	return at(call, call+1, o)
}

// registers applies keysAreRegisters alone, so the operations need no indexes.
func registers(ops []*Op) (err error) {
	keysAreRegisters(&evidence{ops: ops}, func(format string, args ...any) { err = fmt.Errorf(format, args...) })
	return err
}

func TestRegisters(t *testing.T) {
	for name, c := range map[string]struct {
		ops  []*Op
		want bool
	}{
		"one after the other":         {[]*Op{put(1, 2, "a", ""), read(3, 4, "a"), put(5, 6, "b", "a"), read(7, 8, "b")}, true},
		"at the same time":            {[]*Op{put(1, 9, "a", "b"), put(1, 9, "b", ""), read(2, 3, "b"), read(4, 5, "a")}, true},
		"a stale read":                {[]*Op{put(1, 2, "a", ""), put(3, 4, "b", "a"), read(5, 6, "a")}, false},
		"a lost write":                {[]*Op{put(1, 2, "a", ""), read(3, 4, "")}, false},
		"a wrong prevNode":            {[]*Op{put(1, 2, "a", ""), put(3, 4, "b", "c")}, false},
		"back and forth":              {[]*Op{put(1, 9, "a", ""), read(2, 3, "a"), read(4, 5, "")}, false},
		"unknown, and happened":       {[]*Op{put(1, 2, "a", ""), lost(3, Op{Kind: Put, Value: "b"}), read(50, 51, "b")}, true},
		"unknown, and happened late":  {[]*Op{put(1, 2, "a", ""), lost(3, Op{Kind: Put, Value: "b"}), read(50, 51, "a"), read(60, 61, "b")}, true},
		"unknown, and never":          {[]*Op{put(1, 2, "a", ""), lost(3, Op{Kind: Put, Value: "b"}), read(50, 51, "a")}, true},
		"unknown, happened twice":     {[]*Op{lost(3, Op{Kind: Put, Value: "b"}), read(5, 6, "b"), put(7, 8, "c", "b"), read(9, 10, "b")}, false},
		"unknown, before it was sent": {[]*Op{read(1, 2, "b"), lost(3, Op{Kind: Put, Value: "b"})}, false},
		"an unknown delete":           {[]*Op{put(1, 2, "a", ""), lost(3, Op{Kind: Delete}), read(5, 6, "a"), read(7, 8, "")}, true},
		"never sent": {[]*Op{at(1, 2, Op{Kind: Put, Value: "a", Outcome: Never}),
			read(3, 4, "a")}, false},
		"CAS": {[]*Op{put(1, 2, "a", ""), at(3, 4, Op{Kind: CAS, Prev: "a", Value: "b", Had: true, Found: "a"}),
			at(5, 6, Op{Kind: CAS, Prev: "a", Value: "c", Outcome: Refused, Had: true, Found: "b"}), read(7, 8, "b")}, true},
		"CAS twice from one value": {[]*Op{put(1, 2, "a", ""), at(3, 9, Op{Kind: CAS, Prev: "a", Value: "b", Had: true, Found: "a"}),
			at(3, 9, Op{Kind: CAS, Prev: "a", Value: "c", Had: true, Found: "a"})}, false},
		"CAS refused without reason": {[]*Op{put(1, 2, "a", ""),
			at(3, 4, Op{Kind: CAS, Prev: "a", Value: "b", Outcome: Refused, Had: true, Found: "a"})}, false},
		"an unknown CAS that could not": {[]*Op{put(1, 2, "a", ""), lost(3, Op{Kind: CAS, Prev: "x", Value: "b"}), read(5, 6, "b")}, false},
		"delete": {[]*Op{put(1, 2, "a", ""), at(3, 4, Op{Kind: Delete, Had: true, Found: "a"}), at(5, 6, Op{Kind: Delete, Outcome: Refused}),
			put(7, 8, "b", "")}, true},
	} {
		if err := registers(c.ops); (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestSearchEnds: many clients that do not know what became of their writes do not make the question undecidable.
func TestSearchEnds(t *testing.T) {
	var ops []*Op
	before := ""
	for n := range 3000 {
		value := fmt.Sprint(n)
		ops = append(ops, put(10*n, 10*n+5, value, before), lost(10*n, Op{Kind: Put, Value: "u" + value}), lost(10*n, Op{Kind: CAS, Prev: value, Value: "c" + value}))
		before = value
		if n%10 == 0 { // one of the unknown happened
			ops = append(ops, read(10*n+6, 10*n+8, "u"+value))
			before = "u" + value
		}
	}
	if err := registers(ops); err != nil {
		t.Error(strings.SplitN(err.Error(), "\n", 2)[0])
	}
}
