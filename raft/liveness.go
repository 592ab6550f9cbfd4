package raft

import (
	"context"
)

// liveness is which members answer. Time is counted in ticks, one for each heartbeat interval.
type liveness struct {
	self    uint64
	timeout uint64            // an election timeout
	ticks   uint64            // since the start
	heard   map[uint64]uint64 // the tick of each member's last message
}

func newLiveness(self uint64, cfg Config) liveness {
	return liveness{self: self, timeout: uint64(cfg.Election / cfg.Heartbeat), heard: map[uint64]uint64{}}
}

// timeoutsSince returns how many whole election timeouts have passed since a tick.
func (v *liveness) timeoutsSince(tick uint64) uint64 { return (v.ticks - tick) / v.timeout }

// silent reports whether nothing was heard from a member for one election timeout.
func (v *liveness) silent(id uint64) bool {
	at, ever := v.heard[id]
	return id != v.self && (!ever || v.ticks-at > v.timeout)
}

// checkQuorum returns an UnsafeError if those that answer are too few.
func (v *liveness) checkQuorum(voters []uint64) error {
	var silent []uint64
	for _, id := range voters {
		if v.silent(id) {
			silent = append(silent, id)
		}
	}
	if len(voters)-len(silent) > len(voters)/2 {
		return nil
	}
	return &UnsafeError{Voters: len(voters), Silent: silent}
}

// Answering lists this member, and those that it has heard within one election timeout. Only a
// leader hears all.
func (n *Node) Answering(ctx context.Context) ([]uint64, error) {
	ids := make(chan []uint64, 1)
	if err := n.onLoop(ctx, func(l *loop) { ids <- l.answering() }); err != nil {
		return nil, err
	}
	return <-ids, nil
}
