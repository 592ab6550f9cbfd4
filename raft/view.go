package raft

import (
	"slices"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"go.uber.org/zap"
)

// view is what the loop knows of the cluster and of this member. The loop changes it, and its parts
// read it. A part owns its other fields, and reaches neither the loop nor the Node.
type view struct {
	self    uint64
	cfg     *Config
	log     *zap.Logger
	lib     library
	node    services
	storage *logStorage

	term        uint64
	leader      uint64            // 0 if none is known
	leading     bool              // it is this member
	conf        *raftpb.ConfState // the members, as of the last applied change
	appended    uint64            // index of the last entry that was handed to the disk
	applied     uint64            // index of the last published entry
	appliedTerm uint64            // the highest term of an applied entry: see proposeAgain
	replayTo    uint64            // the commit index at the start; it never changes

	leadership leadership // of this member
	liveness   liveness   // which members answer
	compat     compat     // what the members' programs allow
	toDisk     toDisk     // what waits for the disk
}

// library is the RawNode without Step, Tick and Ready. Only the loop has those, so no part can feed
// the library a message.
type library interface {
	BasicStatus() etcdraft.BasicStatus
	WithProgress(func(uint64, etcdraft.ProgressType, tracker.Progress))
	Campaign() error
	ForgetLeader() error
	TransferLeader(to uint64)
	ProposeConfChange(raftpb.ConfChangeI) error
	ApplyConfChange(raftpb.ConfChangeI) *raftpb.ConfState
	ReadIndex(question []byte)
	ReportUnreachable(id uint64)
	ReportSnapshot(id uint64, status etcdraft.SnapshotStatus)
}

// services are what a part may ask of the Node. None of them waits.
type services interface {
	fail(error)
	aside(work, then func())
	proposeBarrier() *proposal
	abandon(*proposal)
}

// leadership is what this member knows as a leader.
type leadership struct {
	since      uint64 // the tick at which it began to lead
	ownTerm    bool   // it leads and has applied an entry of its term
	outOfTouch bool   // it leads, and for one election timeout has not heard a quorum
}

// follows reports whether another member leads.
func (v *view) follows() bool { return v.leader != 0 && !v.leading }

// lone reports whether this member is the only voter.
func (v *view) lone() bool {
	voters := v.conf.GetVoters()
	return len(voters) == 1 && voters[0] == v.self
}

// sole reports whether this member leads a cluster that has no other.
func (v *view) sole() bool {
	return v.leadership.ownTerm && v.lone() && len(v.conf.GetLearners()) == 0
}

// replaying reports whether entries are still being applied that were committed when this member
// was started. Until then it votes and follows, but does not campaign.
func (v *view) replaying() bool { return v.applied < v.replayTo }

func (v *view) answering() []uint64 {
	return slices.DeleteFunc(slices.Concat(v.conf.GetVoters(), v.conf.GetLearners()), v.liveness.silent)
}

// canTakeOver reports whether another member answers and can be handed the leadership.
func (v *view) canTakeOver(id uint64) bool {
	return id != v.self && v.compat.takesOver(id) && !v.liveness.silent(id) && !v.cfg.Roster.Barred(id)
}

// knowsLeader reports whether another member leads and this one knows whether that is a Pando. It
// is certain only once an entry of the leader's term has been applied: an etcd may have taken the
// place of a Pando, or the other way round. A leader that was removed leads for another moment, and
// gets no proposals any more.
func (v *view) knowsLeader() bool {
	return v.appliedTerm >= v.term && slices.Contains(v.conf.GetVoters(), v.leader)
}

// heardEverybody reports whether this member has led for long enough to know who is silent.
func (v *view) heardEverybody() bool { return v.liveness.ticks-v.leadership.since > v.liveness.timeout }

// answersOnly reports whether a snapshot message is too old for this member, so that the library
// only tells the leader how far this member is.
func (v *view) answersOnly(m *raftpb.Message) bool {
	return m.GetSnapshot().GetMetadata().GetIndex() <= v.lib.BasicStatus().GetCommit()
}

// fired counts for the simulation that one of the rules in docs/dev/raft.md has taken effect.
func (v *view) fired(rule string) { v.cfg.fired(rule) }
