package v3db

import (
	"bytes"
	"hash/maphash"
	"maps"
	"sync/atomic"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// This file counts the memory of the v3 keys. quota.Account says how much they may take.

// These are about the bytes that mvcc and the lessor hold until a compaction or a revocation.
const (
	keyMemory       = 168 // beside the name
	revisionMemory  = 24
	tombstoneMemory = 56 // beside its revision
	deletedMemory   = 32 // for an entry of indexMemory.deleted
	leaseMemory     = 400
	attachedMemory  = 120 // for a key with a lease, beside another copy of the name
)

// nameMemory is what a key takes without its revisions. A start holds two more copies of 10,000
// names, which matters only if they are long.
func nameMemory(length int) int64 {
	const short = 256
	return int64(keyMemory + length + 2*max(0, length-short))
}

// deletionWork is what the deletion of keys takes until the file has committed it. A v3 request that
// deletes shared keys takes that much again for v2's events.
func deletionWork(keys, nameBytes int64) int64 { return 700*keys + 3*nameBytes }

// workPerKeyByte is the most deletionWork for each byte that a key counts.
const workPerKeyByte = 4

// indexMemory counts the bytes of mvcc's index, for one file. The lock of the file's write
// transaction guards the calls of its methods. Any goroutine may read the atomic fields.
type indexMemory struct {
	keys     atomic.Int64 // the names of the keys that exist, each with its latest revision
	history  atomic.Int64 // everything else, which a compaction frees
	puts     atomic.Int64 // how many have been carried out
	begun    atomic.Int64 // the revision of the last compaction that has freed its part of the index
	finished atomic.Int64 // the revision of the last compaction that has passed all its records

	// lingering is the bytes of the keys that the compacted revision itself has deleted. The account
	// no longer counts those keys, but only a later compaction frees them: see Space.freeLingering.
	lingering atomic.Int64

	// deleted has the revision of each deletion that is still its key's last change, by the hash of
	// the name. mvcc holds such a name already when the key is created again.
	deleted  map[uint64]int64
	released int // entries that have left that map
}

var nameSeed = maphash.MakeSeed()

func newIndexMemory(compacted int64) *indexMemory {
	m := &indexMemory{deleted: map[uint64]int64{}}
	m.begun.Store(compacted)
	m.finished.Store(compacted)
	return m
}

// creates reports whether a record is the first version of its key.
func creates(record []byte) bool { return bytes.Equal(recordField(record, versionField), []byte{1}) }

// wrote counts a new record.
func (m *indexMemory) wrote(change, name []byte, created bool) {
	m.stored(change, name, created)
	if mvcc.IsTombstone(change) {
		m.countKey(name, -1)
		return
	}
	m.puts.Add(1)
	if created {
		m.countKey(name, 1)
	}
}

// found counts records that a start reads. The keys that still exist are left to countKeys.
func (m *indexMemory) found(changes, records [][]byte) {
	for i, change := range changes {
		m.stored(change, recordField(records[i], keyField), creates(records[i]))
	}
}

// stored counts a record as history, and so the name that the record deletes.
func (m *indexMemory) stored(change, name []byte, created bool) {
	m.history.Add(recordMemory(change))
	at := mvcc.BytesToRev(change)
	switch {
	case created:
		m.releaseName(name, at.Main)
	case mvcc.IsTombstone(change) && at.Main > m.finished.Load():
		m.deleted[maphash.Bytes(nameSeed, name)] = at.Main
		m.history.Add(nameMemory(len(name)) + deletedMemory)
	case mvcc.IsTombstone(change):
		m.lingering.Add(nameMemory(len(name)))
	}
}

// releaseName stops counting a name as history, if its last change is a deletion up to a revision.
func (m *indexMemory) releaseName(name []byte, upTo int64) {
	hash := maphash.Bytes(nameSeed, name)
	if deletion, found := m.deleted[hash]; found && deletion <= upTo {
		delete(m.deleted, hash)
		m.history.Add(-nameMemory(len(name)) - deletedMemory)
		m.released++
	}
}

// countKey counts a key that begins to exist (sign is 1), or ends (-1).
func (m *indexMemory) countKey(name []byte, sign int64) {
	m.keys.Add(sign * (nameMemory(len(name)) + revisionMemory))
	m.history.Add(-sign * revisionMemory)
}

// countKeys counts the keys that exist at a start. It needs no lock.
func (m *indexMemory) countKeys(keys mvcc.ReadView) {
	for kv := range eachKey(keys, "\x00", "\x00", false) {
		m.countKey(kv.Key, 1)
	}
}

// reached releases a deleted key's name when a compaction reads the tombstone. mvcc keeps the
// tombstones of the compacted revision itself, and a cluster that refuses puts gets no later revision.
func (m *indexMemory) reached(changes, records [][]byte) {
	for i, change := range changes {
		if !mvcc.IsTombstone(change) {
			continue
		}
		name, revision := recordField(records[i], keyField), revisionOf(change)
		m.releaseName(name, revision)
		if revision == m.begun.Load() {
			m.lingering.Add(nameMemory(len(name)))
		}
	}
}

// begin is called in the first step of a compaction, when mvcc has compacted its index.
func (m *indexMemory) begin(revision int64) {
	m.begun.Store(revision)
	m.lingering.Store(0)
}

// removed releases a record that a compaction deletes.
func (m *indexMemory) removed(change []byte) { m.history.Add(-recordMemory(change)) }

// compacted is called in the last step of a compaction.
func (m *indexMemory) compacted(revision int64) {
	m.finished.Store(revision)
	if m.released > len(m.deleted) { // a map never shrinks
		m.deleted, m.released = maps.Collect(maps.All(m.deleted)), 0
	}
}

func recordMemory(change []byte) int64 {
	if mvcc.IsTombstone(change) {
		return revisionMemory + tombstoneMemory
	}
	return revisionMemory
}

// Memory implements quota.V3. It counts the keys, their revisions and the leases, and in advance the
// work of those expiries that delete many keys at once.
func (p *Space) Memory() (all, history int64) { return p.memory(p.expiries.memory) }

// LastMemory implements quota.V3.
func (p *Space) LastMemory() int64 {
	all, _ := p.lastMemory()
	return all
}

// lastMemory is Memory for the apply goroutine. It visits no keys: the work of expiries is as Memory
// has last counted it.
func (p *Space) lastMemory() (all, history int64) { return p.memory(p.expiries.work.Load) }

func (p *Space) memory(expiryWork func() int64) (all, history int64) {
	index := p.index.Load()
	keys, history := index.keys.Load(), index.history.Load()
	ends := p.leases.endWork.Load()
	if p.expiries.sharing.Any() {
		ends *= 2 // the keys may be shared
	}
	// The room for work is never less than this. So a member with few keys need not visit them.
	if spare := p.account.LeastForWork(); workPerKeyByte*keys > spare {
		ends += max(0, expiryWork()-spare)
	}
	return keys + history + p.leases.memory() + ends, history
}

// AwaitCollection comes before work on so many bytes of either API: see quota.Account.
func (d *Database) AwaitCollection(bytes int) { d.space.account.AwaitCollection(bytes) }
