// Package txn is a transaction of the v2 API: requests for keys that are one entry of the log. They
// run in order, each sees the earlier ones, and all happen or none.
//
// Each write is a store.Command and goes through store.Apply, so there is no second set of rules.
// Like the store, this package is deterministic and has no limits: the proposer checks those.
//
//	txn.go         the operations, and how they are applied
//	codec.go       the entry
package txn

import (
	"strings"

	"pando/eventhistory"
	"pando/store"
	"pando/tree"
)

// Op is one operation. Its method is GET, PUT, POST or DELETE.
type Op struct {
	store.Command
	// PrevTag is a condition: the node is a directory with this tag. "" stands for none.
	PrevTag string
}

// Writes reports whether the operation changes a key.
func (o *Op) Writes() bool { return o.Method != store.MethodGet }

// Ops are the operations of one transaction.
type Ops []Op

// Writes lists the commands that change keys.
func (ops Ops) Writes(yield func(*store.Command) bool) {
	for i := range ops {
		if ops[i].Writes() && !yield(&ops[i].Command) {
			return
		}
	}
}

// AnyWrite reports whether something is true of one of the writes.
func (ops Ops) AnyWrite(is func(*store.Command) bool) bool {
	for c := range ops.Writes {
		if is(c) {
			return true
		}
	}
	return false
}

// ReadOnly reports whether all operations are GETs. Such a transaction needs no entry.
func (ops Ops) ReadOnly() bool { return !ops.AnyWrite(func(*store.Command) bool { return true }) }

// Answer is what one operation gave. One field is set.
type Answer struct {
	Event   *eventhistory.Event // of a write
	Node    *tree.Node          // of a GET
	Missing *store.Error        // of a GET whose key is not there, and need not be
}

// Result is what a transaction gave.
type Result struct {
	Answers []Answer
	Index   uint64 // after the last write
	// Err says why nothing has happened. Failed is the number of the operation that is to blame.
	Err    *store.Error
	Failed int
}

// Apply carries out all operations or none. The store keeps none of their strings.
func (ops Ops) Apply(s *store.Store) (r Result) {
	r.Answers = make([]Answer, len(ops))
	r.Index = s.Atomically(func() bool {
		for i := range ops {
			if r.Answers[i], r.Err = ops[i].apply(s); r.Err != nil {
				r.Answers, r.Failed = nil, i
				return false
			}
		}
		return true
	})
	if r.Err != nil {
		r.Err.Index = r.Index
	}
	return r
}

func (o *Op) apply(s *store.Store) (Answer, *store.Error) {
	if !o.Writes() {
		return o.read(s)
	}
	if o.PrevTag != "" {
		if _, err := o.read(s); err != nil {
			return Answer{}, err
		}
	}
	c := o.Command
	c.Path = strings.Clone(c.Path) // its event must not keep the whole entry in memory
	r := s.Apply(0, 0, c)
	return Answer{Event: r.Event}, r.Err
}

// read finds the node, and checks all conditions.
func (o *Op) read(s *store.Store) (Answer, *store.Error) {
	n, err := s.Check(&o.Command)
	needed := o.PrevValue != "" || o.PrevIndex != 0 || o.PrevTag != "" || o.PrevExist != nil && *o.PrevExist
	switch {
	case err != nil && !needed:
		return Answer{Missing: err}, nil
	case err != nil:
	case o.PrevExist != nil && !*o.PrevExist:
		err = store.NewError(store.CodeKeyExists, o.Path, 0)
	case o.PrevTag == "":
	case !n.Dir():
		err = store.NewError(store.CodeCompareFailed, "["+o.PrevTag+" != a key, which has no tag]", 0)
	case n.Tag() != o.PrevTag:
		err = store.NewError(store.CodeCompareFailed, "["+o.PrevTag+" != "+n.Tag()+"]", 0)
	}
	return Answer{Node: n}, err
}
