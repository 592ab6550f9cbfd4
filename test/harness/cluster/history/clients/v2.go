package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"pando/test/harness/cluster/history"
	"pando/test/harness/keys"
)

// The error codes of the v2 API that the clients expect.
const (
	codeNotFound = 100
	codeDiffers  = 101
	codeRaft     = 300
	codeCleared  = 401
)

// ask returns the whole answer to a request. Its Event is empty if the body is something else.
func (s *session) ask(ctx context.Context, method, target, body string) (*keys.Answer, error) {
	r, err := s.send(ctx, method, target, body)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	a := &keys.Answer{Status: r.StatusCode, Header: r.Header}
	if a.Body, err = io.ReadAll(r.Body); err != nil {
		return nil, err
	}
	_ = json.Unmarshal(a.Body, &a.Event)
	return a, nil
}

// place copies the index, the cluster ID and the term from an answer's headers, as far as it has them.
func place(o *history.Op, h http.Header) {
	index, err := strconv.ParseUint(h.Get("X-Etcd-Index"), 10, 64)
	o.Index, o.NoIndex = index, err != nil
	o.Cluster, _ = strconv.ParseUint(h.Get("X-Etcd-Cluster-Id"), 16, 64)
	o.Term, _ = strconv.ParseUint(h.Get("X-Raft-Term"), 10, 64)
}

// show records the keys at and below a node, which may be nil.
func show(o *history.Op, n *keys.Node) {
	o.Shown = map[string]history.Version{}
	if n != nil {
		n.Leaves(func(n *keys.Node) {
			o.Shown[n.Key] = history.Version{Value: n.Value, Index: n.ModifiedIndex}
		})
	}
}

// nodesAt reads by a route that answers as /v2/keys does.
func nodesAt(prefix string) func(*session, context.Context, *history.Op) error {
	return func(s *session, ctx context.Context, o *history.Op) error {
		a, err := s.ask(ctx, http.MethodGet, prefix+o.Key, "")
		if err != nil {
			return err
		}
		if a.Node == nil && a.ErrorCode != codeNotFound {
			return errors.New(a.String())
		}
		place(o, a.Header)
		show(o, a.Node)
		return nil
	}
}

// headersOf reads by a route whose body is of no interest, or never comes.
func headersOf(method, target, body string) func(*session, context.Context, *history.Op) error {
	return func(s *session, ctx context.Context, o *history.Op) error {
		r, err := s.send(ctx, method, target, body)
		if err != nil {
			return err
		}
		defer r.Body.Close()
		if r.StatusCode != http.StatusOK {
			return errors.New(r.Status)
		}
		place(o, r.Header)
		return nil
	}
}

// askV2 sends an operation of a load. It goes to /v2/keys, unless rawRoute is wanted and possible.
func (s *session) askV2(ctx context.Context, o *history.Op) (*keys.Answer, error) {
	if o.Route == rawRoute {
		if a, err := s.tryRaw(ctx, o); err != errNoRaw {
			return a, err
		}
	}
	method, target, form := http.MethodPut, keys.Path(o.Key), keys.Form("value", o.Value)
	switch o.Kind {
	case history.Get, history.List:
		method, target, form = http.MethodGet, keys.Path(o.Key, "quorum", "true", "recursive", "true"), nil
	case history.CAS:
		target = keys.Path(o.Key, "prevValue", o.Prev)
	case history.Delete:
		method, form = http.MethodDelete, nil
	case history.Post:
		method = http.MethodPost
	}
	if o.TTL > 0 {
		form.Set("ttl", fmt.Sprint(o.TTL.Seconds()))
	}
	return s.ask(ctx, method, target, form.Encode())
}

// doV2 asks for an operation of a load, and fills in what came of it.
func (s *session) doV2(ctx context.Context, o *history.Op) error {
	a, err := s.askV2(ctx, o)
	if err != nil {
		failed(o, err)
		return nil
	}
	place(o, a.Header)
	if a.OK() && a.Node != nil {
		done(o, a)
		return nil
	}
	return notDone(o, a)
}

func done(o *history.Op, a *keys.Answer) {
	o.Outcome = history.Done
	before := a.PrevNode
	if o.Writes() {
		o.Index = a.Node.ModifiedIndex
	} else {
		before = a.Node
		show(o, a.Node)
	}
	if before != nil {
		o.Had, o.Found = true, before.Value
	}
	if o.Kind == history.Post {
		o.Job = a.Node.Key
	}
	if a.Node.Expiration != nil {
		o.Expiration = *a.Node.Expiration
	}
}

// notDone says what an error of the v2 API means for an operation.
func notDone(o *history.Op, a *keys.Answer) error {
	o.Outcome, o.Note = history.Unknown, a.String()
	switch {
	case a.Status == http.StatusNotFound && a.ErrorCode == codeNotFound:
		o.Outcome = history.Refused
		if !o.Writes() {
			show(o, nil)
		}
	case a.Status == http.StatusPreconditionFailed && a.ErrorCode == codeDiffers && o.Kind == history.CAS:
		expected, present, ok := strings.Cut(strings.Trim(a.Cause, "[]"), " != ")
		if !ok || expected != o.Prev {
			return errors.New("the cause does not tell what was compared")
		}
		o.Outcome, o.Had, o.Found = history.Refused, true, present
	case a.Status == http.StatusServiceUnavailable, a.Status == http.StatusUnauthorized:
		o.Outcome = history.Never
	case a.Status != http.StatusInternalServerError || a.ErrorCode != codeRaft:
		return errAnswer
	}
	return nil
}
