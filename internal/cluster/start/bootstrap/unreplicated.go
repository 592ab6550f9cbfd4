package bootstrap

import (
	"fmt"
	"math"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
)

// The only voter serves without its replicas. If it is an old copy, its own writes soon hide that a
// replica is ahead. So a file keeps the position at which it began without them, and the term of
// its last start. Each start takes a new term, so a gap shows that an earlier release has run in
// between, and may have replicated.

// Position is how far a member has come: its v2 index, and the index of its last log entry.
type Position struct{ Index, Entry uint64 }

// Unreplicated returns the last position that a replica can have from this directory, and records it
// durably. index and term are those of the replayed log.
func (s *Start) Unreplicated(index, term uint64) *Position {
	const format = "%d %d\n%d\n" // 1.2.0 reads and writes only the first line
	var lastTerm uint64
	since := Position{Entry: s.LastEntry}
	file := s.Journal.StateFile(datadir.Unreplicated)
	n, _ := fmt.Sscanf(file.Text(), format, &since.Index, &lastTerm, &since.Entry)
	if n < 2 || term != lastTerm+1 {
		since = Position{index, s.LastEntry}
	}
	if err := file.Write(fmt.Sprintf(format, since.Index, term, since.Entry)); err != nil {
		s.log.Warn("cannot record that this member starts without its replicas", zap.Error(err))
	}
	// With etcd's flags only entries count, because v2 indexes can differ after a move: see store.Store.AlignIndex.
	if !s.Config.SelfManaged() {
		since.Index = math.MaxUint64
	}
	return &since
}

// Replicating durably ends that record. It comes before the member connects to the others.
func (s *Start) Replicating() {
	if err := s.Journal.StateFile(datadir.Unreplicated).Remove(); err != nil {
		s.log.Warn("cannot record that this member has reached its replicas", zap.Error(err))
	}
}
