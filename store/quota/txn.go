package quota

import (
	"strings"

	"pando/store"
	"pando/store/txn"
)

// ReserveGross is Reserve for all that a transaction adds, without regard to what it removes. It
// never waits. A refusal is for the operation with which it begins to grow.
func (q *Quota) ReserveGross(ops txn.Ops) (_ Reservation, op int, refusal *store.Error) {
	if q == nil {
		return Reservation{}, 0, nil
	}
	var sum, largest int64
	for c := range ops.Writes {
		bytes := atMost(c)
		sum, largest = sum+bytes, max(largest, bytes)
	}
	if largest <= smallWrite && q.reserveInFirstHalf(sum) {
		return Reservation{bytes: sum}, 0, nil
	}
	p := q.Plan()
	p.gross = true
	for i := range ops {
		if p.total == 0 {
			op = i
		}
		if c := &ops[i].Command; c.Method == store.MethodPut || c.Method == store.MethodPost {
			p.Command(c)
		}
	}
	r, refusal, _ := q.attempt(p)
	return r, op, refusal
}

// PlanNet tries a transaction on the published state, and returns its exact effect there. The plan is
// nil if the trial fails. Two such plans may count on the same removal, so only one may be in flight.
func (q *Quota) PlanNet(ops txn.Ops) (*Plan, txn.Result) {
	p := q.Plan()
	scratch := p.view.Scratch()
	trial := ops.Apply(scratch)
	if trial.Err != nil {
		return nil, trial
	}
	root, _ := scratch.Applied()
	before, after := keysOf(p.view), store.Keys(root, "")
	for _, a := range trial.Answers {
		if a.Event == nil {
			continue
		}
		top, _, _ := strings.Cut(a.Event.Node.Key[len(store.KeysPrefix)+1:], "/")
		if n := after.Child(top); !p.made[top] && n != nil {
			p.made[top] = true
			p.add(store.KeysPrefix+"/"+top, n.Dir(), n.Weight()-before.Child(top).Weight())
		}
	}
	p.total = after.Weight() - before.Weight()
	return p, trial
}
