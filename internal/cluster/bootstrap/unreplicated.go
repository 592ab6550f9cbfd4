package bootstrap

import (
	"fmt"
	"os"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
)

// The only voter serves without its replicas. If it is an old copy, its own writes soon hide that a
// replica is ahead. So a file keeps the v2 index at which it began without them, and the term of
// its last start. Each start takes a new term, so a gap shows that an earlier release has run in
// between, and may have replicated.

func (s *Start) unreplicatedFile() string {
	return datadir.InMember(s.Config.DataDir, datadir.Unreplicated)
}

// Unreplicated returns the highest v2 index that a replica can have from this directory, and records
// it durably. index and term are those of the replayed log.
func (s *Start) Unreplicated(index, term uint64) uint64 {
	var since, lastTerm uint64
	text, _ := os.ReadFile(s.unreplicatedFile())
	if _, err := fmt.Sscanf(string(text), "%d %d\n", &since, &lastTerm); err == nil && term == lastTerm+1 {
		index = since
	}
	if err := durable.WriteFile(s.disk, s.unreplicatedFile(), fmt.Appendln(nil, index, term), 0o600); err != nil {
		s.log.Warn("cannot record that this member starts without its replicas", zap.Error(err))
	}
	return index
}

// Replicating durably ends that record. It comes before the member connects to the others.
func (s *Start) Replicating() {
	if err := durable.Remove(s.disk, s.unreplicatedFile()); err != nil {
		s.log.Warn("cannot record that this member has reached its replicas", zap.Error(err))
	}
}
