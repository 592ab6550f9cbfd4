package clients

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"pando/test/harness/cluster/history"
	"pando/test/harness/keys"
)

// nextTxn makes up a transaction on a few keys. Some transactions only read. Some have no
// condition, because few with several conditions succeed. Some are sure to fail after their writes.
func (c *client) nextTxn() (ops []*history.Op) {
	const reading, unconditional, doomed = 0, 1, 2
	style := c.random.IntN(4)
	for range 3 {
		o := c.next()
		switch {
		case o.Kind == history.Post:
		case o.Kind == history.Delete, style == reading:
			o = &history.Op{Kind: history.Get, Key: o.Key}
		case style == unconditional, style == doomed:
			o = &history.Op{Kind: history.Put, Key: o.Key, Value: c.newValue()}
		}
		if !slices.ContainsFunc(ops, func(other *history.Op) bool { return other.Key == o.Key }) {
			ops = append(ops, o)
		}
	}
	if style == doomed { // the key is missing, or has another value
		ops = append(ops, &history.Op{Kind: history.CAS, Key: c.endKey(), Prev: "never", Value: c.newValue()})
	}
	for _, o := range ops {
		o.Txn = ops
	}
	return ops
}

func txnBody(ops []*history.Op) string {
	type op struct {
		Method string `json:"method"`
		Key    string `json:"key"`
		Value  string `json:"value,omitempty"`
		Prev   string `json:"prevValue,omitempty"`
	}
	methods := map[history.Kind]string{history.Get: "GET", history.Put: "PUT", history.CAS: "PUT", history.Post: "POST"}
	var all []op
	for _, o := range ops {
		all = append(all, op{methods[o.Kind], o.Key, o.Value, o.Prev})
	}
	body, _ := json.Marshal(map[string]any{"ops": all}) // only strings
	return string(body)
}

// doTxn is doV2 for the whole transaction of an operation.
func (s *session) doTxn(ctx context.Context, first *history.Op) (odd error) {
	a, err := s.ask(ctx, http.MethodPost, "/v2/txn", txnBody(first.Txn))
	if err != nil {
		for _, o := range first.Txn {
			failed(o, err)
		}
		return nil
	}
	var body struct {
		Results []keys.Event
		Op      *int // that has failed
	}
	_ = json.Unmarshal(a.Body, &body) // notDone judges any other body
	for i, o := range first.Txn {
		place(o, a.Header)
		switch {
		case body.Op != nil && *body.Op != i:
			o.Outcome, o.Note = history.Never, a.String()
		case !a.OK() || len(body.Results) != len(first.Txn):
			odd = notDone(o, a)
		case body.Results[i].Node != nil:
			done(o, &keys.Answer{Event: body.Results[i]})
		case o.Writes():
			o.Outcome, o.Note, odd = history.Unknown, a.String(), errAnswer
		default: // the key is missing
			o.Outcome = history.Refused
			show(o, nil)
		}
	}
	return odd
}
