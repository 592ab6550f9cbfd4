package raft

// Hooks is implemented by a StateMachine that shares its data directory with other programs: etcd,
// or earlier releases.
type Hooks interface {
	// JoinBySnapshot reports whether a new member must get a snapshot even if the whole log is
	// there, because the log alone may not lead to this state. Any goroutine may call it.
	JoinBySnapshot() bool
}

// noHooks stands in for a StateMachine that has none.
type noHooks struct{}

func (noHooks) JoinBySnapshot() bool { return false }

func hooksOf(sm StateMachine) Hooks {
	if h, ok := sm.(Hooks); ok {
		return h
	}
	return noHooks{}
}
