package server

import (
	"runtime/debug"

	"pando/internal/guard/budget"
)

// newBudget returns what the clients of both APIs may hold together.
func (s *server) newBudget() *budget.Budget {
	l := s.cfg.Limits
	b := budget.New(budget.Options{
		Process: debug.SetMemoryLimit(-1), // only reads it
		Memory:  l.ClientMemory, Streams: l.AllStreams, Watchers: l.Watchers,
		Data:   func() int64 { return s.machine.Database().Size() },
		Logger: s.log,
	})
	s.metrics.ShowBudget(b)
	return b
}
