package machine

import (
	"pando/internal/v3db"
	"pando/raft"
	"pando/store"
)

// NewChecker returns a trial for raft.Config.TakeOver. It finds out whether a Machine can read a
// snapshot and each entry after it, before etcd's directory is replaced. It touches no file.
func NewChecker() raft.StateMachine {
	return checker{&Machine{store: store.New(store.Options{HistorySize: 1})}}
}

// checker decodes what a Machine would apply.
type checker struct{ *Machine }

// Apply decodes an entry.
func (checker) Apply(_, _ uint64, data []byte) (uint64, any, error) {
	e, err := Decode(data)
	if e.Kind == V3 {
		_, err = v3db.Decode(data)
	}
	return 0, nil, err
}
