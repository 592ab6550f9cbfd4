package raft

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/raft/v3/raftpb"
)

// The way of a membership change: ChangeMembership hands it to the loop, which queues it (queueChange)
// and proposes it (tryChange). When it is committed, the applier asks the state machine whether it is
// valid (applyConfChange), and the loop makes it in the RawNode (applyConf). settleChange answers the
// caller once the change is published and its commit index is durable.
//
// The leader does two things that the library leaves out. Membership changes queue, because the
// library turns a second one into an empty entry while one is under way. And a change is refused if
// the members that answer would be no quorum after it.

// Changes of the membership, by their types in the log. An AddVoter that says nothing about the
// member promotes a learner.
const (
	// AddVoter adds a member that counts for the quorum at once: what an etcd 2.3 can be.
	AddVoter = raftpb.ConfChangeAddNode
	// AddLearner adds a member that gets the log and counts for nothing. The leader makes
	// it a voter by itself as soon as it has caught up and has published that it is Pando,
	// unless it is a standby. With etcd members, which know no learners, it means AddVoter.
	// With Config.Voting it votes only when it is needed. In the log, an AddLearner that says
	// nothing about the member demotes a voter.
	AddLearner = raftpb.ConfChangeAddLearnerNode
	// UpdateMember gives a member other peer URLs.
	UpdateMember = raftpb.ConfChangeUpdateNode
	// RemoveMember removes a voter or a learner for good.
	RemoveMember = raftpb.ConfChangeRemoveNode
)

// ChangeMembership adds, updates or removes a member, if this member or an etcd leads; it waits
// while nobody does. The state machine gets member, which is JSON. One change is under way at a
// time, the others queue. ChangeMembership returns when the change has been applied and published
// here. After the error of ctx, ErrInDoubt and ErrStopped the change may have been carried out or
// not; after any other it was not. The condition's index may be that of another member.
func (c Conditional) ChangeMembership(ctx context.Context, kind raftpb.ConfChangeType, id uint64, member []byte) error {
	return c.change(ctx, &change{entry: confChange(kind, id, member)})
}

// AddStandby is ChangeMembership with AddLearner for a member that must not vote: with etcd members
// it returns ErrNoLearners. The member stays a learner for as long as Roster.Standby says so.
func (c Conditional) AddStandby(ctx context.Context, id uint64, member []byte) error {
	return c.change(ctx, &change{entry: confChange(AddLearner, id, member), standby: true})
}

// Promote makes a voter of a learner, as ChangeMembership makes other changes. It returns
// ErrLearnerBehind until the learner has caught up, and ErrChangeInvalid for any other member.
func (c Conditional) Promote(ctx context.Context, id uint64) error {
	return c.ChangeMembership(ctx, AddVoter, id, nil)
}

// PromoteAsEtcd3 is Promote with the entry of etcd 3, which has a context and goes to the state machine.
func (c Conditional) PromoteAsEtcd3(ctx context.Context, id uint64, context []byte) error {
	return c.change(ctx, &change{entry: confChange(AddVoter, id, context), promotesAsEtcd3: true})
}

// RemoveIfSilent removes a member that has not answered the leader for an election timeout, and
// waits for that. It returns ErrMemberAnswers as soon as the member answers.
func (c Conditional) RemoveIfSilent(ctx context.Context, id uint64) error {
	return c.change(ctx, &change{entry: confChange(RemoveMember, id, nil), ifSilent: true})
}

// change gives a change its condition and its caller, hands it to the loop and waits for its outcome.
func (c Conditional) change(ctx context.Context, asked *change) error {
	asked.asOf, asked.gone, asked.done = c.asOf, ctx.Done(), make(chan error, 1)
	if err := c.n.onLoop(ctx, func(l *loop) { l.membership.queueChange(asked) }); err != nil {
		return err
	}
	select {
	case err := <-asked.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Errors of ChangeMembership. Every one of these, a NotLeaderError and an
// UnsafeError mean that the change was not carried out and never will be.
var (
	// ErrChangeInvalid means that the state machine refused the change: its state says why.
	ErrChangeInvalid = errors.New("the membership change is not valid")
	// ErrLearnerBehind refuses to promote a learner that does not run or has not caught up.
	ErrLearnerBehind = errors.New("the learner has not caught up with the leader")
	// ErrNoLearners refuses to add or promote a standby while a voter may be an etcd 2.3.
	ErrNoLearners = errors.New("learners need every voter to have started as Pando: start the others, or remove them")
	// ErrMemberAnswers is the refusal of RemoveIfSilent.
	ErrMemberAnswers = errors.New("the member still answers")
	// ErrLastMember refuses to remove the only member that votes.
	ErrLastMember = errors.New("the last member of a cluster cannot be removed: its data would be lost. " +
		"To end the cluster, stop the member")
)

// ErrInDoubt means that a change may have been carried out: a snapshot took this
// member past the place in the log where it would have seen it.
var ErrInDoubt = errors.New("the membership change was overtaken by a snapshot")

// ErrRemoved stops a node that has been removed from its cluster (Node.Err).
var ErrRemoved = errors.New("the member has been permanently removed from the cluster")

// NotLeaderError says that another member leads, to which the change can be handed over.
type NotLeaderError struct{ Leader uint64 }

// Error names the leader.
func (e *NotLeaderError) Error() string { return "member " + FormatID(e.Leader) + " leads" }

// UnsafeError refuses a change after which the members that answer now would be no
// quorum: no write would succeed until others come back.
type UnsafeError struct {
	Voters int      // there would be
	Silent []uint64 // those of them that have not answered for one election timeout
}

// Error says what to do.
func (e *UnsafeError) Error() string {
	ids := make([]string, len(e.Silent))
	for i, id := range e.Silent {
		ids[i] = FormatID(id)
	}
	return fmt.Sprintf("refused, because no write would succeed afterwards: of the %d voting members there would be, %d answer, and %d are needed. "+
		"Start the members that do not answer, or remove them first: %s",
		e.Voters, e.Voters-len(e.Silent), e.Voters/2+1, strings.Join(ids, ", "))
}

// Voters are the members that vote, as of what has been applied here.
func (n *Node) Voters() []uint64 { return n.conf.Load().GetVoters() }

// Learners are the members that do not vote.
func (n *Node) Learners() []uint64 { return n.conf.Load().GetLearners() }

// Expelled stops the node because others say that this member was removed: its own
// log may not reach that far any more. One that has applied its removal leaves in its own time.
func (n *Node) Expelled() {
	if !n.leaving.Load() {
		n.removed()
	}
}

// removed stops the node without calling it a failure of the disk.
func (n *Node) removed() {
	err := ErrRemoved
	n.failure.CompareAndSwap(nil, &err)
	n.beginStop()
}
