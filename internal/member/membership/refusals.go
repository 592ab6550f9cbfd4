package membership

import (
	"cmp"
	"errors"
	"net/http"

	"pando/internal/member/outcome"
	"pando/internal/network/peer"
	"pando/raft"
)

// A leader sends a refusal as a status and a message, and every release knows the following ones by
// their message. So these texts are part of the protocol between members, and must not change.
var (
	errIDExists      = outcome.New(outcome.IDExists, "etcdserver: ID exists")
	errPeerURLExists = outcome.New(outcome.PeerURLExists, "etcdserver: peerURL exists")
	errNotLearner    = outcome.New(outcome.NotLearner, "the member is not a learner")
	errLearnerBehind = outcome.New(outcome.LearnerBehind, "the learner has not caught up with the leader")
	errSecondLearner = outcome.New(outcome.TooManyLearners, "etcdserver: too many learner members in cluster")
	// ErrMemberAnswers says that a member was not removed, because it is not silent.
	ErrMemberAnswers = outcome.New(outcome.Conflict, "the member still answers")
	// ErrTooManyMembers says that a self-managed cluster has voters.MaxMembers.
	ErrTooManyMembers = outcome.New(outcome.Conflict, "the cluster has 32 members, which is the limit: remove one first")

	knownByMessage = []*outcome.Error{
		errIDExists, errPeerURLExists, errNotLearner, errLearnerBehind, errSecondLearner,
		ErrMemberAnswers, ErrTooManyMembers,
	}
)

// lastMemberSent is how errLastMember travels. Clients get better advice.
const lastMemberSent = "the last member of a cluster cannot be removed: its data would be lost. " +
	"To give the data up, stop the member and remove its data directory"

// These refusals may be reworded.
var (
	errLastMember     = outcome.New(outcome.LastMember, raft.ErrLastMember.Error())
	errNoLearners     = outcome.New(outcome.Conflict, raft.ErrNoLearners.Error())
	errTooManyChanges = outcome.New(outcome.Unavailable, "too many membership changes are waiting")
	errNotStrict      = outcome.New(outcome.TooFewStarted, "re-configuration failed due to not enough started members (--strict-reconfig-check)")
	errChosenVoters   = outcome.New(outcome.Conflict, "the member is a read replica, and this cluster chooses its voters itself: see --voters")
	// After such a change, etcd 3.4 and early 3.5 forget that a member is a learner.
	errLearnerURLs = outcome.New(outcome.Conflict, "while etcd is a member, a learner's peer URLs cannot change: remove it, and add it again")
	// These versions panic over the entry that adds a learner.
	errOldEtcdLearner = outcome.New(outcome.Conflict, "etcd 3.2 or 3.3 may be a member, and has no learners. "+
		"Start Pando on all members, remove those that are gone, and run `pando migrate finish`")
)

// knownByStatus are the kinds that have a status of their own. All others are sent as 409.
var knownByStatus = map[int]outcome.Kind{
	http.StatusNotFound:           outcome.UnknownMember,
	http.StatusGone:               outcome.RemovedMember,
	http.StatusServiceUnavailable: outcome.Unavailable,
}

func encodeRefusal(err error) *peer.Refusal {
	if errors.Is(err, errLastMember) {
		return &peer.Refusal{Status: http.StatusConflict, Message: lastMemberSent}
	}
	for status, kind := range knownByStatus {
		if kind == outcome.KindOf(err) {
			return &peer.Refusal{Status: status, Message: err.Error()}
		}
	}
	return &peer.Refusal{Status: http.StatusConflict, Message: err.Error()}
}

func decodeRefusal(r *peer.Refusal) *outcome.Error {
	if r.Message == lastMemberSent {
		return errLastMember
	}
	for _, known := range knownByMessage {
		if known.Message == r.Message {
			return known
		}
	}
	return outcome.New(cmp.Or(knownByStatus[r.Status], outcome.Conflict), r.Message)
}
