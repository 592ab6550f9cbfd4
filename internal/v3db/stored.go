package v3db

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// revisionBytes is the length of a record's key in the file: two numbers and an underscore.
// A tombstone has a t after them.
const revisionBytes = 8 + 1 + 8

// maxStep is how many revisions apart two records may be to be read in one pass. Stepping over more
// records takes longer than seeking.
const maxStep = 4

// listedKey is the revision of a key's record, and the key's place in its page.
type listedKey struct {
	revision int64
	place    int
}

// storedRecords returns the record of each key that mvcc's index has listed, as parts of the mapped
// file. The file is ordered by revision, so keys that were written together need only one seek.
//
// A record is nil if a compaction has removed it, or if its revision has several: the index does not
// say which of them it means.
func storedRecords(file backend.UnsafeReader, keys []*mvccpb.KeyValue) [][]byte {
	sorted, records := make([]listedKey, len(keys)), make([][]byte, len(keys))
	for i, kv := range keys {
		sorted[i] = listedKey{kv.ModRevision, i}
	}
	slices.SortFunc(sorted, func(a, b listedKey) int { return cmp.Compare(a.revision, b.revision) })
	from, to := make([]byte, revisionBytes), make([]byte, revisionBytes)
	for len(sorted) > 0 {
		n := 1
		for n < len(sorted) && sorted[n].revision-sorted[n-1].revision <= maxStep {
			n++
		}
		first, end := sorted[0].revision, sorted[n-1].revision+1
		limit := 2 * (end - first)
		names, values := file.UnsafeRange(schema.Key,
			mvcc.RevToBytes(mvcc.Revision{Main: first}, from), mvcc.RevToBytes(mvcc.Revision{Main: end}, to), limit)
		if int64(len(names)) == limit { // transactions have written here, and any record may be missing
			names = nil
		}
		at := 0
		for _, k := range sorted[:n] {
			for at < len(names) && revisionOf(names[at]) < k.revision {
				at++
			}
			has := func(i int) bool { return i < len(names) && revisionOf(names[i]) == k.revision }
			if has(at) && !has(at+1) && bytes.Equal(recordField(values[at], keyField), keys[k.place].Key) {
				records[k.place] = values[at]
			}
		}
		sorted = sorted[n:]
	}
	return records
}

// revisionOf returns the main revision in a record's key, or 0 if that is damaged.
func revisionOf(name []byte) int64 {
	if len(name) < revisionBytes {
		return 0
	}
	return int64(binary.BigEndian.Uint64(name))
}
