package httpapi

import (
	"pando/httpapi/internal/wire"
	"pando/internal/member/outcome"
)

// Failure is an answer that the store had no part in, v2 error 300: a timeout, a refusal. The etcd index of the answer is 0
// (docs/dev/spec/keys.md, section 11). A *Failure is an error, whose text is the cause. The fields are:
//
//	Status int    // of the answer: 500 if the outcome is not known, 503 if nothing was proposed
//	Cause  string // is shown to the client
type Failure = wire.Failure

// MemberError is a refused change of the membership, as the client gets to see it. A *MemberError is
// an error, whose text is the message. The fields are:
//
//	Status  int // of the answer
//	Message string
type MemberError = wire.MemberError

// NoSuchMember is the answer about an ID that nobody has.
func NoSuchMember(id string) *MemberError { return wire.NoSuchMember(id) }

// ErrStopped says that the server is going down: the connection is cut without an answer.
var ErrStopped = outcome.ErrStopped
