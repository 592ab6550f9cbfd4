package v3db

import (
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// Revision is the latest revision, which is the first one until the database is opened. It never
// waits.
func (d *Database) Revision() int64 { return max(d.revision.Load(), FirstRevision) }

// Record says what an entry of the log did to the v2 side: see share.Sharing.Again.
type Record struct {
	Index uint64
	Data  []byte
}

// CopyRecords returns the first records after one log index and up to another, until they have
// about so many bytes. Any goroutine may call it.
func (d *Database) CopyRecords(after, upTo uint64, bytes int) (copies []Record) {
	if !d.IsOpen() || after >= upTo || d.records.bytes.Load() == 0 {
		return nil
	}
	d.AwaitShown() // v2 shows an entry before its transaction, with the record, has ended
	d.withFile(func(b backend.Backend) {
		tx := b.ReadTx()
		tx.RLock()
		defer tx.RUnlock() // the records are parts of the mapped file
		// With a limit, the range would prefer the records that are not committed yet.
		keys, found := tx.UnsafeRange(records{}, recordKey(after+1), recordKey(upTo+1), 0)
		for i := 0; i < len(keys) && bytes > 0; i++ {
			if len(found[i]) > 0 {
				copies = append(copies, Record{recordIndex(keys[i]), slices.Clone(found[i])})
			}
			bytes -= len(found[i])
		}
	})
	return copies
}

// Leased returns the keys in the range [from, end) that had a lease at a revision or, if that is
// compacted, at the oldest one there is. Any goroutine may call it.
func (d *Database) Leased(ctx context.Context, from, end string, revision int64) (keys []string, err error) {
	d.AwaitShown()
	for next := from; d.IsOpen(); {
		read := d.kv.Read(mvcc.ConcurrentReadTxMode, traceutil.TODO())
		at := min(max(revision, read.FirstRev(), FirstRevision), read.Rev())
		page, err := read.Range(ctx, []byte(next), []byte(end), mvcc.RangeOptions{Rev: at, Limit: maxPage})
		read.End()
		if errors.Is(err, mvcc.ErrCompacted) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, kv := range page.KVs {
			if next = string(kv.Key) + "\x00"; kv.Lease != 0 {
				keys = append(keys, string(kv.Key))
			}
		}
		if len(page.KVs) < maxPage {
			break
		}
	}
	return keys, nil
}
