package raft

import (
	"cmp"
	"slices"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// logStorage is the log in memory: the durable entries, as far as followers may need them. It is
// the library's memory storage with a bound. Only the loop uses it.
type logStorage struct {
	*etcdraft.MemoryStorage
	bytes   int                      // size of the data of all entries held
	current *raftpb.SnapshotMetadata // of the published state

	keepEntries uint64
	keepBytes   int
	keepPinned  int
	forHistory  func(usual int64) int64 // see Config.ForHistory; may be nil
	pinned      uint64                  // index from which entries are kept for a member that gets a snapshot; 0 if none
}

func newLogStorage(cfg Config) *logStorage {
	return &logStorage{
		MemoryStorage: etcdraft.NewMemoryStorage(),
		keepEntries:   cmp.Or(cfg.keepEntries, keepEntries),
		keepPinned:    cmp.Or(cfg.keepPinned, min(maxPinned, 2*cfg.memory())),
		keepBytes:     min(keepBytes, cfg.memory()/2),
		forHistory:    cfg.ForHistory,
	}
}

// logEnd is the last entry of a log.
type logEnd struct{ term, index uint64 }

// compare is positive if e ends the longer log, as an election counts it.
func (e logEnd) compare(other logEnd) int {
	return cmp.Or(cmp.Compare(e.term, other.term), cmp.Compare(e.index, other.index))
}

// end returns the last durable entry.
func (s *logStorage) end() (end logEnd) {
	end.index, _ = s.LastIndex() // a storage in memory never fails
	end.term, _ = s.Term(end.index)
	return end
}

// install makes a snapshot from the leader the beginning of the log.
func (s *logStorage) install(at *raftpb.SnapshotMetadata) error {
	s.bytes, s.current = 0, at
	return s.ApplySnapshot(&raftpb.Snapshot{Metadata: at})
}

// applied notes the last published entry and the members as of it.
func (s *logStorage) applied(index, term uint64, conf *raftpb.ConfState) {
	s.current = &raftpb.SnapshotMetadata{Index: &index, Term: &term, ConfState: conf}
}

// InitialState gives a new RawNode the members as of the last applied entry.
func (s *logStorage) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	state, conf, err := s.MemoryStorage.InitialState()
	if s.current != nil {
		conf = s.current.ConfState
	}
	return state, conf, err
}

// Snapshot names the current state for a member that needs entries which are not in memory any
// more. It has no data: the library calls this inside the loop, and a sender adds the data (see
// sendsnapshot.go).
func (s *logStorage) Snapshot() (*raftpb.Snapshot, error) {
	if s.current == nil {
		return s.MemoryStorage.Snapshot()
	}
	return &raftpb.Snapshot{Metadata: s.current}, nil
}

// append adds durable entries, replacing any from the first one's index on.
func (s *logStorage) append(ents []*raftpb.Entry) error {
	if len(ents) == 0 {
		return nil
	}
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	if first := ents[0].GetIndex(); first <= last {
		s.bytes -= s.size(first, last+1)
	}
	s.bytes += dataBytes(ents)
	return s.Append(ents)
}

// size is the data size of the entries [lo, hi).
func (s *logStorage) size(lo, hi uint64) int {
	if first, err := s.FirstIndex(); err != nil || lo < first {
		lo = first
	}
	if lo >= hi {
		return 0
	}
	ents, err := s.Entries(lo, hi, ^uint64(0))
	if err != nil {
		return 0
	}
	return dataBytes(ents)
}

func dataBytes(ents []*raftpb.Entry) (n int) {
	for _, e := range ents {
		n += len(e.GetData())
	}
	return n
}

// besideState is what the state leaves of a bound in bytes. Half of the usual bound always remains,
// so that a member can catch up beside a steady writer.
func (s *logStorage) besideState(usual int) int {
	if s.forHistory == nil {
		return usual
	}
	return max(usual/2, int(s.forHistory(int64(usual))))
}

// pinLimit is how many bytes of entries may stay for a member that takes a snapshot.
func (s *logStorage) pinLimit() int { return s.besideState(s.keepPinned) }

// compact removes applied entries beyond the bounds. It does so rarely and many at a time, because
// each removal copies the rest. A follower that needs more gets a snapshot.
//
// Entries from the pinned one on stay until they exceed pinLimit; lost reports that the pin was
// given up.
func (s *logStorage) compact(applied uint64) (lost bool, err error) {
	first, err := s.FirstIndex()
	if err != nil || applied < first {
		return false, err
	}
	held := applied - first + 1
	keepBytes := s.besideState(s.keepBytes)
	tooLarge := s.bytes >= keepBytes/4*5
	if held < 2*s.keepEntries && !tooLarge {
		return false, nil
	}
	if s.pinned > 0 && s.bytes+int(held)*entryCost > s.pinLimit() {
		s.pinned, lost = 0, true
	}
	if s.pinned > 0 && s.pinned < first {
		return false, nil // the entries before the pin are gone already
	}
	to := first - 1
	if held > s.keepEntries {
		to = applied - s.keepEntries
	}
	if tooLarge {
		to = max(to, s.boundBySize(applied, keepBytes))
	}
	if s.pinned > 0 {
		to = min(to, s.pinned)
	}
	if to < first {
		return lost, nil
	}
	s.bytes -= s.size(first, to+1)
	return lost, s.Compact(to)
}

// compactAlone is the tighter bound of a cluster's only member. It applies once the first entry is
// gone, because a new member needs a snapshot then anyway.
func (s *logStorage) compactAlone(applied uint64) error {
	first, err := s.FirstIndex()
	if err != nil || first == 1 || applied < first || s.bytes < 2*keepAlone {
		return err
	}
	to := s.boundBySize(applied, keepAlone)
	if to < first {
		return nil
	}
	s.bytes -= s.size(first, to+1)
	return s.Compact(to)
}

// boundBySize is the largest index from which on the applied entries exceed so many bytes.
func (s *logStorage) boundBySize(applied uint64, bytes int) uint64 {
	first, _ := s.FirstIndex()
	ents, err := s.Entries(first, applied+1, ^uint64(0))
	if err != nil {
		return first - 1
	}
	size := 0
	for i := len(ents) - 1; i >= 0; i-- {
		if size += len(ents[i].GetData()); size > bytes {
			return ents[i].GetIndex()
		}
	}
	return first - 1
}

// dropFirstEntry removes the entry with index 1, which has been applied. From then on a member with
// an empty log gets a snapshot.
func (s *logStorage) dropFirstEntry() error {
	if first, err := s.FirstIndex(); err != nil || first > 1 {
		return err
	}
	s.bytes -= s.size(1, 2)
	return s.Compact(1)
}

// dropThroughLast removes the log up to the last applied entry of a kind. From then on a member that
// lacks that entry gets a snapshot.
func (s *logStorage) dropThroughLast(kind func(*raftpb.Entry) bool, applied uint64) error {
	first, err := s.FirstIndex()
	if err != nil || applied < first {
		return err
	}
	entries, err := s.Entries(first, applied+1, ^uint64(0))
	for i, e := range slices.Backward(entries) {
		if kind(e) {
			s.bytes -= dataBytes(entries[:i+1])
			return s.Compact(e.GetIndex())
		}
	}
	return err
}
