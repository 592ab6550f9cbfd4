// Package outcome is what comes of a request to a member, in the terms of neither API. Each API
// turns an Error into its own answer in one place: httpapi/internal/wire/failure.go and internal/api/v3/errors.go.
package outcome

import "errors"

// Kind says why a request has failed. All kinds but InDoubt mean that nothing was changed.
type Kind int

// The kinds for any request.
const (
	InDoubt     Kind = iota + 1 // it may still be carried out
	Unavailable                 // it may succeed later, or on another member
	Busy                        // too many writes wait for the log
	DiskFull                    // the log cannot grow
	TooLarge                    // it does not fit into an entry
	Invalid                     // the client has to change it
	NotCapable                  // the members or their settings do not allow it

	// The kinds for a change of the membership.

	Conflict        // it goes against a rule that has no kind of its own
	UnknownMember   // no member ever had the ID
	RemovedMember   // the member was removed before
	IDExists        // a member has the ID of the new one
	PeerURLExists   // another member has one of the peer URLs
	LastMember      // it would remove the only voter
	TooFewStarted   // --strict-reconfig-check refuses it
	NotLearner      // the member to promote votes already
	LearnerBehind   // it has not caught up
	TooManyLearners // etcd 3 has one at a time
)

// Error is a request that has failed.
type Error struct {
	Kind    Kind
	Message string // for the client; programs made for etcd compare it
	Hint    string // follows the message, in an API whose clients can take that
	Cause   error  // of DiskFull: what the disk said
}

// New returns an Error with a message.
func New(kind Kind, message string) *Error { return &Error{Kind: kind, Message: message} }

// Error is the message with the hint.
func (e *Error) Error() string { return e.Message + e.Hint }

// KindOf returns the kind of the Error in err, and 0 if there is none.
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return 0
}

// ErrStopped says that the member is going down. The request may have been carried out.
var ErrStopped = errors.New("the server is stopping")

// ErrCatchingUp says that a starting member has refused a request, and has proposed nothing.
var ErrCatchingUp = New(Unavailable, "etcdserver: this member is catching up with the cluster: try another member")
