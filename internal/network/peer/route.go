// Package peer has the calls from one member to another that are not raft's messages.
//
//	route.go     a typed call to a member of this cluster, by its ID
//	client.go    a call to a URL, where anybody may answer: another cluster, etcd, or the caller
//	greeting.go  how a peer port says who it is
//	member.go    a member's entry, and its place
//	all.go       calling several at once
//
// Each call has a time limit, and its answer a size limit.
package peer

import (
	"bytes"
	"cmp"
	"context"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Network carries calls between the members. Any goroutine may call Ask.
type Network interface {
	// Ask has the Answer of a path called on another member.
	Ask(ctx context.Context, to uint64, path string, reuse Reuse, question []byte) (status int, answer []byte, err error)
	// Handle adds a path. It comes before the peer port is served.
	Handle(path string, answer Answer)
}

// Answer answers a question with an HTTP status and a body.
type Answer = func(ctx context.Context, question []byte) (status int, answer []byte)

// Reuse says how the calls of a route use connections.
type Reuse int

const (
	// Fresh gives each call a connection of its own, and sends it once.
	Fresh Reuse = iota
	// Kept is for frequent calls that can be repeated, as they are if a kept connection has died.
	Kept
	// Burst is for calls that every member makes to every other at the same moment.
	Burst
)

// The paths that more than one package calls.
const (
	StatusPath = "/pando/status"
	V3Path     = "/pando/v3"
)

// Route is a call with a question Q and an answer A. Both travel in their binary form if they have
// one, and otherwise as JSON. None has no body. etcd, and a release without the route, answer 404.
// Each may have 64 KiB.
type Route[Q, A any] struct {
	Path  string
	Reuse Reuse
}

// None is the question or the answer of a Route that needs none.
type None struct{}

// Refusal is an answer that says why a request was not carried out.
type Refusal struct {
	Status  int    `json:"-"`
	Message string `json:"message"`
}

// Error is the message, or else the name of the status.
func (r *Refusal) Error() string { return cmp.Or(r.Message, http.StatusText(r.Status)) }

// StatusOf returns the status of the Refusal in err, and 0 if there is none.
func StatusOf(err error) int {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return r.Status
	}
	return 0
}

// ReadRequest decodes the JSON body of a request that is no Route. Its error is a *Refusal.
func ReadRequest(r *http.Request, into any) error {
	const limit = 64 << 10
	text, err := io.ReadAll(io.LimitReader(r.Body, limit))
	if err := cmp.Or(err, json.Unmarshal(text, into)); err != nil {
		return &Refusal{http.StatusBadRequest, fmt.Sprintf("the body has to be a JSON object of at most %d bytes: %v", limit, err)}
	}
	return nil
}

// Respond answers such a request in JSON, with the status 200 unless the body is a *Refusal.
func Respond(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	if refusal, ok := body.(*Refusal); ok {
		w.WriteHeader(refusal.Status)
	}
	_ = json.NewEncoder(w).Encode(body) // the asker may have left, and asks again then
}

// Call asks a member. After an error that is no *Refusal, the member may have got the question or not.
func (r Route[Q, A]) Call(ctx context.Context, n Network, to uint64, limit time.Duration, question Q) (answer A, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	text, err := encode(question)
	if err != nil {
		return answer, err
	}
	status, text, err := n.Ask(ctx, to, r.Path, r.Reuse, text)
	if err != nil {
		return answer, err
	}
	if status != r.success() {
		return answer, readRefusal(status, text)
	}
	return decode[A](text)
}

// readRefusal returns an error that is or wraps a *Refusal. A peer port gives its reason in plain text
// if it cannot read the question, or if the question is meant for another member or founding.
func readRefusal(status int, text []byte) error {
	refusal := &Refusal{Status: status}
	err := json.Unmarshal(text, refusal)
	byPort := status == http.StatusBadRequest || status == http.StatusPreconditionFailed
	if err != nil && byPort && len(text) > 0 {
		return fmt.Errorf("%w: %.200s", refusal, bytes.TrimSpace(text))
	}
	return refusal
}

// Handle answers the calls of other members. An error that is no *Refusal is not shown to them.
// Without peer certificates anybody can ask: for private answers, see the tickets of package audit.
func (r Route[Q, A]) Handle(n Network, serve func(context.Context, Q) (A, error)) {
	n.Handle(r.Path, func(ctx context.Context, text []byte) (int, []byte) {
		question, err := decode[Q](text)
		if err != nil {
			return http.StatusBadRequest, nil
		}
		answer, err := serve(ctx, question)
		if err == nil {
			text, err = encode(answer)
		}
		if err == nil {
			return r.success(), text
		}
		if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Message != "" {
			text, _ = json.Marshal(refusal) // a string
			return refusal.Status, text
		}
		return cmp.Or(StatusOf(err), http.StatusInternalServerError), nil
	})
}

func (Route[Q, A]) success() int {
	if _, none := any((*A)(nil)).(*None); none {
		return http.StatusNoContent
	}
	return http.StatusOK
}

func encode(value any) ([]byte, error) {
	switch v := value.(type) {
	case None:
		return nil, nil
	case encoding.BinaryMarshaler:
		return v.MarshalBinary()
	}
	return json.Marshal(value)
}

func decode[T any](text []byte) (value T, err error) {
	switch v := any(&value).(type) {
	case *None:
	case encoding.BinaryUnmarshaler:
		err = v.UnmarshalBinary(text)
	default:
		err = json.Unmarshal(text, v)
	}
	return value, err
}
