package server

import (
	"errors"
	"net/http"
	"strconv"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/httpapi"
	"pando/internal/ports"
	"pando/raft"
)

// refusal is a membership change that was not carried out and never will be.
type refusal struct {
	reason  reason
	message string // for people
}

func (r *refusal) Error() string { return r.message }

// reason says why a membership change was refused.
type reason int

const (
	losesQuorum     reason = iota // the members that answer would be no quorum afterwards
	idExists                      // a member has the ID of the new one
	peerURLExists                 // another member has one of the peer URLs
	lastMember                    // it would remove the only voter
	unknownMember                 // no member ever had the ID
	removedMember                 // the member was removed before
	tooManyChanges                // the leader's queue is full
	notLearner                    // the member to promote votes already
	learnerBehind                 // it has not caught up
	noLearners                    // a voter may be an etcd 2.3
	tooManyLearners               // etcd 3 has one at a time
	selfManaged                   // it goes against the rules of a self-managed cluster
)

// The refusals whose message is always the same.
var (
	errIDExists       = &refusal{idExists, "etcdserver: ID exists"}
	errPeerURLExists  = &refusal{peerURLExists, "etcdserver: peerURL exists"}
	errLastMember     = &refusal{lastMember, raft.ErrLastMember.Error()}
	errTooManyChanges = &refusal{tooManyChanges, "too many membership changes are waiting"}
	errNotLearner     = &refusal{notLearner, "the member is not a learner"}
	errLearnerBehind  = &refusal{learnerBehind, raft.ErrLearnerBehind.Error()}
	errNoLearners     = &refusal{noLearners, raft.ErrNoLearners.Error()}
	errMemberAnswers  = &refusal{selfManaged, raft.ErrMemberAnswers.Error()}
	errTooManyMembers = &refusal{selfManaged, "the cluster has " + strconv.Itoa(ports.MaxMembers) + " members, which is the limit: remove one first"}
	errChosenVoters   = &refusal{selfManaged, "the member is a read replica, and this cluster chooses its voters itself: see --voters"}
)

// status is the HTTP status of a refusal, for clients of the v2 API and for other members.
func (r reason) status() int {
	switch r {
	case unknownMember:
		return http.StatusNotFound
	case removedMember:
		return http.StatusGone
	case tooManyChanges:
		return http.StatusServiceUnavailable
	}
	return http.StatusConflict
}

// decodeRefusal reads the answer of a leader. Every release sends a status and a message.
func decodeRefusal(status int, message string) *refusal {
	for _, r := range []*refusal{
		errIDExists, errPeerURLExists, errLastMember, errNotLearner, errLearnerBehind, errNoLearners, errSecondLearner,
		errMemberAnswers, errTooManyMembers,
	} {
		if r.message == message {
			return r
		}
	}
	for _, r := range []reason{unknownMember, removedMember, tooManyChanges} {
		if r.status() == status {
			return &refusal{r, message}
		}
	}
	return &refusal{losesQuorum, message}
}

// v2MemberFailure is the outcome of a membership change as the v2 API shows it.
func v2MemberFailure(err error) error {
	if r, refused := errors.AsType[*refusal](err); refused {
		return &httpapi.MemberError{Status: r.reason.status(), Message: r.message}
	}
	return err
}

// v3MemberFailure is the outcome of a membership change as the v3 API shows it.
func v3MemberFailure(err error) error {
	if errors.Is(err, errNotStrict) {
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	r, refused := errors.AsType[*refusal](err)
	if !refused {
		return v3Failure(err)
	}
	switch r.reason {
	case unknownMember, removedMember:
		return rpctypes.ErrGRPCMemberNotFound
	case lastMember:
		return rpctypes.ErrGRPCMemberNotEnoughStarted
	case idExists:
		return rpctypes.ErrGRPCMemberExist
	case peerURLExists:
		return rpctypes.ErrGRPCPeerURLExist
	case tooManyLearners:
		return rpctypes.ErrGRPCTooManyLearners
	case notLearner:
		return rpctypes.ErrGRPCMemberNotLearner
	case learnerBehind:
		return rpctypes.ErrGRPCLearnerNotReady
	case tooManyChanges:
		return status.Error(codes.Unavailable, "etcdserver: "+r.message)
	}
	return status.Error(codes.FailedPrecondition, "etcdserver: "+r.message)
}
