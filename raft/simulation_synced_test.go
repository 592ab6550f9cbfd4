package raft

import (
	"encoding/binary"
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"pando/raft/protofields"
	"pando/raft/wal"
)

// What a power cut would leave of a member's log. The checker reads votes and entries from the synced
// bytes itself, so it believes neither the node nor package wal.

// Types of records in etcd's format, and what their first three fields are.
const (
	entryRecord    = 2 // type, term, index
	stateRecord    = 3 // term, vote, commit index
	coverageRecord = 5 // index and term of a snapshot
)

// recordsIn yields the type and the first three numbers of each record in a segment.
func recordsIn(segment []byte) iter.Seq2[uint64, [3]uint64] {
	return func(yield func(uint64, [3]uint64) bool) {
		for rest := segment; len(rest) > 8; {
			length := binary.LittleEndian.Uint64(rest)
			if length == 0 || length > uint64(len(rest)-8) {
				return
			}
			record, data := fieldsOf(rest[8 : 8+length])
			numbers, _ := fieldsOf(data)
			if !yield(record[0], numbers) {
				return
			}
			rest = rest[8+length:]
		}
	}
}

// fieldsOf returns the numbers in the fields 1 to 3 of a protobuf message, and the bytes in field 3.
func fieldsOf(message []byte) (numbers [3]uint64, third []byte) {
	protofields.Each(message, func(field protowire.Number, n uint64, data []byte) {
		if field <= 3 {
			numbers[field-1], third = n, data
		}
	})
	return numbers, third
}

// syncedBallot returns the synced term and vote. Each segment begins by repeating them.
func (m *simMember) syncedBallot() (b ballot) {
	segments := m.disk.Synced(".wal")
	if len(segments) == 0 {
		return b
	}
	for kind, state := range recordsIn(segments[len(segments)-1]) {
		if kind == stateRecord {
			b = ballot{term: state[0], vote: state[1]}
		}
	}
	return b
}

// hasSynced reports whether an entry was synced, or a snapshot that covers it. Term 0 stands for
// any term. A later leader may have replaced the entry since.
func (m *simMember) hasSynced(entry logEnd) bool {
	for _, segment := range slices.Backward(m.disk.Synced(".wal")) {
		for kind, n := range recordsIn(segment) {
			same := kind == entryRecord && n[2] == entry.index && (entry.term == 0 || n[1] == entry.term)
			if same || (kind == coverageRecord && n[0] >= entry.index) {
				return true
			}
		}
	}
	return false
}

// filesHold reports whether the log files have every entry up to an index, from a snapshot on that
// is not after another index. The files can only be read from a snapshot on.
func (m *simMember) filesHold(from, to uint64) bool {
	snapshots, _ := wal.Positions(m.disk, "/data/member/wal") // an error leaves none
	snapshots = slices.DeleteFunc(snapshots, func(at wal.Position) bool { return at.Index > from })
	if len(snapshots) == 0 {
		return false
	}
	last := snapshots[len(snapshots)-1].Index
	for _, segment := range m.disk.Synced(".wal") {
		for kind, n := range recordsIn(segment) {
			if kind == entryRecord && n[2] == last+1 {
				last++
			}
		}
	}
	return last >= to
}
