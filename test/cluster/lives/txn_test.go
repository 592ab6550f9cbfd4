//go:build long

package lives

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"pando/test/harness/keys"
)

// allowTransactions comes before a step, while no writer runs. Writers make transactions during those
// steps that begin and end with 1.2.0 or later alone. Later steps meet them in the log.
func (l *life) allowTransactions(s step) {
	older := slices.ContainsFunc(l.members, func(m *member) bool { return !m.program.transacts() })
	l.transacts = !older && s.after(l.stage).program.transacts() && l.company == nil
}

func (p program) transacts() bool { return p.atLeast("1.2.0") }

// transact makes several of a writer's changes in one v2 transaction. So no backup may have a part.
func (w *writer) transact(d *directory) error {
	changes := map[string]entry{}
	for tries := 0; tries < 3 || len(changes) == 0; tries++ {
		if a, key, to := w.choose(d); a == v2 {
			changes[key] = to
		}
	}
	var ops []map[string]any
	for _, key := range names(changes) {
		from, err := d.keys[v2][key], error(nil)
		if from.value != "" && from.version == 0 {
			if from, err = w.expect(v2, key, from); err != nil {
				return err
			}
		}
		ops = append(ops, swapOp(key, from, changes[key]))
	}
	body, _ := json.Marshal(map[string]any{"ops": ops})
	var answer struct{ Results []keys.Event }
	var refusal error
	attempts := 0
	err := w.insist(func(m *member) error {
		attempts++
		r, err := m.request(http.MethodPost, "/v2/txn", string(body))
		if err == nil {
			return json.Unmarshal(r.Body, &answer)
		}
		if isAny(err, errPrecondition, errNotFound) {
			refusal, err = err, nil
		}
		return err
	})
	if err != nil || refusal != nil && attempts == 1 {
		return errors.Join(err, refusal)
	}
	for i, key := range names(changes) {
		to := changes[key]
		if refusal == nil {
			to.version = int64(answer.Results[i].Node.ModifiedIndex)
		} else if to, err = w.expect(v2, key, to); err != nil { // an attempt without an answer has done all
			return err
		}
		d.write(v2, key, to)
	}
	return nil
}

func swapOp(key string, from, to entry) map[string]any {
	op := map[string]any{"method": http.MethodDelete, "key": key}
	if from.version == 0 {
		op["prevExist"] = false
	} else {
		op["prevIndex"] = from.version
	}
	if to.value != "" {
		op["method"], op["value"] = http.MethodPut, to.value
	}
	if to.timed {
		op["ttl"] = longTTL
	}
	return op
}
