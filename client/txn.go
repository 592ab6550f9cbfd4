package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"pando/internal/network/endpoint"
)

const txnPath = "/v2/txn"

// ErrNoTxn is part of the error of a transaction that a cluster cannot take, because of etcd or a
// Pando before 1.2. Nothing was written.
var ErrNoTxn = errors.New("transactions need pando 1.2 or later on all members")

// Op is one operation of a transaction. Its fields are those of SetOptions and DeleteOptions.
type Op struct {
	// Method is GET, PUT, POST or DELETE. A GET with a condition fails unless that holds.
	Method     string
	Key, Value string
	TTL        time.Duration

	Dir, Refresh, Recursive bool

	Exist     Exist
	PrevValue string // has to be UTF-8
	PrevIndex uint64
	PrevTag   string // of a directory, with GET or a recursive DELETE; "": any
}

// OpResult is what one operation gave. Its Index is that of the whole transaction. The Node of a GET
// is nil if the key is missing, and has no children.
type OpResult struct {
	Response
	// Of a directory that a GET has read. Tag is "" without the right to read it recursively.
	Tag   string
	Count int
}

// OpError says which operation has made a transaction fail. IsCode looks into it.
type OpError struct {
	Op  int // from 0
	Err *Error
}

func (e *OpError) Error() string { return fmt.Sprintf("operation %d: %v", e.Op, e.Err) }

func (e *OpError) Unwrap() error { return e.Err }

// Txn carries out operations in order: all, or none. Each sees the earlier ones, and no reader sees a
// part. If all are GETs, they read one linearizable state.
func (c *Client) Txn(ctx context.Context, ops ...Op) ([]OpResult, error) {
	r := request{
		method: http.MethodPost, path: txnPath, query: url.Values{"encoding": {exactValues}},
		contentType: jsonType, recent: true, reads: true,
	}
	encoded := make([]opJSON, len(ops))
	for i, op := range ops {
		if !utf8.ValidString(op.PrevValue) {
			return nil, fmt.Errorf("client: operation %d: PrevValue is not UTF-8; use PrevIndex", i)
		}
		if op.Recursive && strings.EqualFold(op.Method, http.MethodDelete) {
			if err := endpoint.CheckRecursiveDelete(op.Key); err != nil {
				return nil, refuse(err.Error())
			}
		}
		encoded[i], r.reads = op.encode(), r.reads && strings.EqualFold(op.Method, http.MethodGet)
	}
	var body strings.Builder
	to := json.NewEncoder(&body)
	to.SetEscapeHTML(false)
	_ = to.Encode(map[string]any{"ops": encoded}) // strings, numbers and booleans
	r.body = body.String()
	resp, err := c.do(ctx, r)
	if err == nil && succeeded(resp.StatusCode) {
		return readResults(resp, len(ops))
	}
	if err == nil {
		err = readError(resp)
	}
	if e, ok := errors.AsType[*Error](err); ok && !e.inDoubt &&
		((e.Code == 0 && e.Status == http.StatusNotFound) || strings.HasPrefix(e.Cause, "etcdserver: not capable")) {
		return nil, fmt.Errorf("%w: %w", ErrNoTxn, e)
	}
	return nil, err
}

type opJSON struct {
	Method    string `json:"method"`
	Key       string `json:"key,omitempty"`
	Key64     []byte `json:"key64,omitempty"`
	Value     string `json:"value,omitempty"`
	Value64   []byte `json:"value64,omitempty"`
	TTL       int64  `json:"ttl,omitempty"`
	Dir       bool   `json:"dir,omitempty"`
	Refresh   bool   `json:"refresh,omitempty"`
	Recursive bool   `json:"recursive,omitempty"`
	PrevExist *bool  `json:"prevExist,omitempty"`
	PrevValue string `json:"prevValue,omitempty"`
	PrevIndex uint64 `json:"prevIndex,omitempty"`
	PrevTag   string `json:"prevTag,omitempty"`
}

func (o Op) encode() opJSON {
	j := opJSON{
		Method: o.Method, Key: o.Key, Value: o.Value, TTL: max(0, seconds(o.TTL)),
		Dir: o.Dir, Refresh: o.Refresh, Recursive: o.Recursive,
		PrevValue: o.PrevValue, PrevIndex: o.PrevIndex, PrevTag: o.PrevTag,
	}
	if !utf8.ValidString(o.Key) {
		j.Key, j.Key64 = "", []byte(o.Key)
	}
	if !utf8.ValidString(o.Value) {
		j.Value, j.Value64 = "", []byte(o.Value)
	}
	if o.Exist != Whatever {
		j.PrevExist = new(o.Exist == Present)
	}
	return j
}

// readResults reads the answer to so many operations, and closes it.
func readResults(resp *reply, ops int) ([]OpResult, error) {
	var answer struct {
		Results []struct {
			Action   string
			PrevNode *Node
			Node     *struct {
				Node
				Tag   string
				Count int
			}
		}
	}
	err := resp.decode(&answer)
	if err == nil && len(answer.Results) != ops {
		err = fmt.Errorf("%d results for %d operations", len(answer.Results), ops)
	}
	if err != nil {
		return nil, resp.inDoubt(fmt.Errorf("%w: %w", ErrUnknownOutcome, err))
	}
	index, _ := strconv.ParseUint(resp.Header.Get("X-Etcd-Index"), 10, 64) // 0: the server does not say
	results := make([]OpResult, ops)
	for i, a := range answer.Results {
		r := &results[i]
		r.Response = Response{Action: a.Action, PrevNode: a.PrevNode, Index: index}
		if a.Node != nil {
			r.Node, r.Tag, r.Count = &a.Node.Node, a.Node.Tag, a.Node.Count
		}
		r.Node.Decode()
		r.PrevNode.Decode()
	}
	return results, nil
}
