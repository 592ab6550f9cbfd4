package v3db

import (
	"fmt"
	"math"
	"sync/atomic"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/store"
	"pando/store/quota"
)

// The memory of the keys is counted, and not measured. The heap also holds garbage and the requests
// of clients, and a start has neither. The counts decide only what this member proposes.

// These are about the bytes that mvcc and the lessor hold until a compaction or a revocation.
const (
	keyMemory       = 168 // beside the name
	revisionMemory  = 24
	tombstoneMemory = 40 // beside its revision
	leaseMemory     = 400
	attachedMemory  = 120 // for a key with a lease, beside another copy of the name
)

// nameMemory is what a key takes without its revisions. A start holds two more copies of 10,000
// names, which matters only if they are long.
func nameMemory(length int) int64 {
	const short = 256
	return int64(keyMemory + length + 2*max(0, length-short))
}

// deletionWork is what the deletion of a key takes until the file has committed it.
func deletionWork(nameLength int) int64 { return int64(700 + 3*nameLength) }

// indexMemory counts the bytes of mvcc's index, for one file. The lock of the file's write
// transaction guards the calls of wrote, reached and removed.
type indexMemory struct {
	bytes atomic.Int64
	// compacted is the revision of the last compaction that has passed all its records.
	compacted int64
	wide      wideRevisions
}

// wrote counts a new record.
func (m *indexMemory) wrote(change, record []byte, created bool) {
	m.stored(change, record)
	if created {
		m.bytes.Add(nameMemory(len(recordField(record, keyField))))
	}
}

// found counts records that a start reads. The name of a key that still exists is left to countKeys.
func (m *indexMemory) found(changes, records [][]byte) {
	for i, change := range changes {
		m.stored(change, records[i])
		m.bytes.Add(m.deletedName(change, records[i]))
	}
}

func (m *indexMemory) stored(change, record []byte) {
	m.bytes.Add(recordMemory(change))
	if at := mvcc.BytesToRev(change); at.Sub >= narrowChanges {
		m.wide.add(at.Main, recordField(record, keyField), m.compacted)
	}
}

// countKeys counts the names of the keys that exist at a start.
func (m *indexMemory) countKeys(keys mvcc.ReadView) {
	var sum int64
	for kv := range eachKey(keys, "\x00", "\x00", false) {
		sum += nameMemory(len(kv.Key))
	}
	m.bytes.Add(sum)
}

// reached releases a deleted key's name when a compaction first reads the tombstone. mvcc keeps the
// tombstones of the compacted revision itself, and a cluster that refuses puts gets no later revision.
func (m *indexMemory) reached(changes, records [][]byte) {
	for i, change := range changes {
		m.bytes.Add(-m.deletedName(change, records[i]))
	}
}

// removed releases a record that a compaction deletes.
func (m *indexMemory) removed(change []byte) { m.bytes.Add(-recordMemory(change)) }

// deletedName is the memory of the key of a tombstone that no compaction has passed, and otherwise 0.
func (m *indexMemory) deletedName(change, record []byte) int64 {
	if !mvcc.IsTombstone(change) || revisionOf(change) <= m.compacted {
		return 0
	}
	return nameMemory(len(recordField(record, keyField)))
}

func recordMemory(change []byte) int64 {
	if mvcc.IsTombstone(change) {
		return revisionMemory + tombstoneMemory
	}
	return revisionMemory
}

// memoryRoom decides which proposals fit into the memory. Any goroutine may use it.
type memoryRoom struct {
	machine int64 // the bytes of the machine or the container
	index   atomic.Pointer[indexMemory]
	leases  *Leases
	v2      *store.Store
}

func newMemoryRoom(o Options, leases *Leases) *memoryRoom {
	m := &memoryRoom{machine: o.MemoryBytes, leases: leases, v2: o.Store}
	if m.machine == 0 {
		m.machine = math.MaxInt64
	}
	m.index.Store(&indexMemory{})
	return m
}

// used is the memory of the keys, their revisions and the leases.
func (m *memoryRoom) used() int64 { return m.index.Load().bytes.Load() + m.leases.memory() }

// besideV2 is what the v2 keys leave of five eighths of the memory. The other three eighths are for
// the log, the clients, compaction and garbage.
func (m *memoryRoom) besideV2() int64 { return m.machine/8*5 - quota.Used(m.v2.View()) }

// shortage says why more bytes of keys do not fit, and what to do; "" if they fit.
func (m *memoryRoom) shortage(more int64) string {
	used, allowed := m.used(), min(m.machine/2, max(m.machine/8, m.besideV2()))
	if used+more <= allowed {
		return ""
	}
	return fmt.Sprintf("the keys, their revisions and the leases take %d MiB of memory, and may take %d of this machine's %d MiB: "+
		"delete keys with `pando rm --v3 -r` and compact the history, or add memory", used>>20, allowed>>20, m.machine>>20)
}

// checkWork refuses a request whose work does not fit beside the keys and the work of other
// requests. Some room is always left, so that a full member can delete.
func (m *memoryRoom) checkWork(work, others int64) error {
	free := max(m.machine/16, m.besideV2()-m.used()) - others
	if work <= free {
		return nil
	}
	return status.Errorf(codes.ResourceExhausted, "etcdserver: the request needs %d MiB of memory, and %d MiB are free: "+
		"change fewer keys at a time, as `pando rm --v3 -r` does", (work-1)>>20+1, max(free, 0)>>20)
}
