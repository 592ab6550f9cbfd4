package store

import (
	"strings"

	"pando/eventhistory"
)

// Replay is Apply for a command that was applied before this process began, so that nobody waits for what it gives. If nobody watches
// either, of all events only those are kept that the history has room for, which saves most of the memory that a long log would
// leave behind. So nobody may begin to watch before the next Publish. The command's strings may be parts of its entry (UnmarshalShared).
func (s *Store) Replay(raftIndex, term uint64, c Command) {
	s.replaying = s.hub.Watchers() == 0
	s.Apply(raftIndex, term, c)
	s.replaying = false
}

// reuse takes back the records of events that wait to be published and that the history will have
// forgotten by then. newest has just been replayed.
func (s *Store) reuse(newest *record) {
	s.replayedBytes += newest.Memory()
	for len(s.records) > s.options.HistorySize || s.replayedBytes > s.options.HistoryBytes && len(s.records) > 1 {
		if r := s.records[0]; r.replayed {
			s.replayedBytes -= r.Memory()
			*r = record{replayed: true}
			s.spare = append(s.spare, r)
		}
		s.records[0], s.pending[0] = nil, eventhistory.Change{}
		s.records, s.pending = s.records[1:], s.pending[1:]
	}
}

// detachReplayed gives replayed events keys of their own, so that the history keeps no part of the
// log alive.
func (s *Store) detachReplayed() {
	for _, r := range s.records {
		if r.replayed {
			r.Node.Key = strings.Clone(r.Node.Key)
			r.prev.Key = r.Node.Key
		}
	}
	s.replayedBytes = 0
}

// spareRecord returns one that was taken back, or a new one.
func (s *Store) spareRecord() *record {
	n := len(s.spare)
	if n == 0 {
		return &record{replayed: true}
	}
	r := s.spare[n-1]
	s.spare = s.spare[:n-1]
	return r
}
