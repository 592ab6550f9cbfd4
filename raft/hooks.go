package raft

import "go.etcd.io/raft/v3/raftpb"

// Hooks is implemented by a StateMachine that shares its data directory with other programs: etcd,
// or earlier releases. Unless a method says otherwise, whoever applies calls it.
type Hooks interface {
	// JoinBySnapshot reports whether a new member must get a snapshot even if the whole log is
	// there, because the log alone may not lead to this state. Any goroutine may call it.
	JoinBySnapshot() bool
	// SnapshotWanted is asked after each batch. If it says so, a snapshot will cover that batch.
	SnapshotWanted() bool
	// MembersAre says who votes as of an entry: at the start, after a snapshot was installed, and
	// after each membership change.
	MembersAre(index, term uint64, conf *raftpb.ConfState)
	// Standby takes the place of Roster.Standby if the Config has no Roster.
	Standby(learner uint64) bool
	// WillLog is called before an entry is written to the log, by whoever writes it.
	WillLog(e *raftpb.Entry)
	// BarsEtcd35 reports whether the log must keep etcd 3.5 from starting, because of an entry that
	// was given to WillLog or applied. Any goroutine may call it.
	BarsEtcd35() bool
}

// noHooks stands in for a StateMachine that has none.
type noHooks struct{}

func (noHooks) JoinBySnapshot() bool                         { return false }
func (noHooks) SnapshotWanted() bool                         { return false }
func (noHooks) MembersAre(uint64, uint64, *raftpb.ConfState) {}
func (noHooks) Standby(uint64) bool                          { return false }
func (noHooks) WillLog(*raftpb.Entry)                        {}
func (noHooks) BarsEtcd35() bool                             { return false }

func hooksOf(sm StateMachine) Hooks {
	if h, ok := sm.(Hooks); ok {
		return h
	}
	return noHooks{}
}
