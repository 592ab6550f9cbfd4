package v3db

import (
	"bytes"
	"cmp"
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"pando/store/share"
)

// chunkBytes is the size at which a part of a streamed range is complete.
const chunkBytes = 1 << 20

// RangeParts is how far a streamed range has come.
type RangeParts struct {
	reader  *Reader
	call    Call
	request *pb.RangeRequest // the first part fixes its revision
	latest  int64            // the store's revision at the first part
	next    []byte
	listed  int64
}

// Parts begins to read a range in parts. No transaction is open between them.
func (rd *Reader) Parts(call Call, r *pb.RangeRequest) *RangeParts {
	return &RangeParts{reader: rd, call: call, request: r, next: r.Key}
}

// Next returns the next part, which has a header if it is the last.
func (p *RangeParts) Next(ctx context.Context) (*pb.RangeResponse, error) {
	tx, r := p.reader.charged(p.call).begin(), p.request
	defer tx.End()
	if p.latest = cmp.Or(p.latest, tx.Rev()); r.Revision <= 0 {
		r.Revision = p.latest
	}
	keys, full, err := p.readKeys(ctx, tx)
	if err != nil || full {
		return &pb.RangeResponse{Kvs: keys}, err
	}
	last, err := tx.summary(ctx, r, r.Revision, p.listed)
	last.Header, last.Kvs = &pb.ResponseHeader{Revision: p.latest}, keys
	return last, err
}

// readKeys reads until the part is full, or the range or its limit ends.
func (p *RangeParts) readKeys(ctx context.Context, tx *chargedRead) (keys []*mvccpb.KeyValue, full bool, err error) {
	r := p.request
	if r.CountOnly {
		return nil, false, nil
	}
	o := mvcc.RangeOptions{Rev: r.Revision, Limit: max(r.Limit, 0) - p.listed, FastKeysOnly: r.KeysOnly}
	var size int64
	for page, err := range tx.pages(ctx, p.next, RangeEnd(r.RangeEnd), o) {
		if err != nil {
			return nil, false, err
		}
		for i, kv := range page {
			if size += KeyBytes(kv); size >= chunkBytes {
				page = page[:i+1]
				break
			}
		}
		if err := tx.charge(page); err != nil {
			return nil, false, err
		}
		keys, p.next = append(keys, page...), keyAfter(page[len(page)-1].Key)
		if p.listed += int64(len(page)); size >= chunkBytes {
			return keys, len(r.RangeEnd) > 0 && p.listed != r.Limit, nil
		}
	}
	return keys, false, nil
}

// ShortBatch is about how many bytes of history a watch is sent at a time while memory is short.
const ShortBatch = 1 << 20

// HistoryWindow is how many revisions are looked at for one part of the history.
const HistoryWindow = 4096

// HistoryPart is what a watch sees up to a revision.
type HistoryPart struct {
	Events []*mvccpb.Event
	Last   int64
	Bytes  int64 // that were paid for
}

// History returns about ShortBatch bytes of a watch's events, up to a revision at most. It decodes
// nothing unless call grants the memory.
func (rd *Reader) History(call Call, key, end []byte, first, last int64) (part HistoryPart, paid bool) {
	rd.pages <- struct{}{} // the list of the records is not charged
	defer func() { <-rd.pages }()
	rd.db.withFile(func(file backend.Backend) {
		tx := file.ConcurrentReadTx()
		tx.RLock()
		defer tx.RUnlock()
		var changes, records [][]byte
		changes, records, last = firstRevisions(tx, first, last)
		var seen []int
		var size, at int64
		var latest []byte
		for i, change := range changes {
			if bytes.Compare(change, latest) <= 0 {
				continue // the copy of the write buffer may repeat what has been committed since
			}
			latest = change
			revision := mvcc.BytesToRev(change).Main
			if size >= ShortBatch && revision != at {
				last = at
				break
			}
			if at = revision; covers(key, end, recordField(records[i], keyField)) {
				seen, size = append(seen, i), size+int64(len(records[i])+KeyOverhead)
			}
		}
		if paid = size == 0 || call.TryReserve(size); !paid {
			return
		}
		part = HistoryPart{Last: last, Bytes: size}
		for _, i := range seen {
			part.Events = append(part.Events, eventOf(changes[i], records[i]))
		}
	})
	return part, paid
}

// firstRevisions lists the records of whole revisions, from first up to last at most. They are few,
// unless they all belong to the first revision.
func firstRevisions(tx backend.UnsafeReader, first, last int64) (changes, records [][]byte, upTo int64) {
	const few = 8 << 10
	list := func(limit int64) {
		from := mvcc.RevToBytes(mvcc.Revision{Main: first}, mvcc.NewRevBytes())
		to := mvcc.RevToBytes(mvcc.Revision{Main: last + 1}, mvcc.NewRevBytes())
		changes, records = tx.UnsafeRange(schema.Key, from, to, limit)
	}
	for ; last > first; last = first + (last-first)/4 {
		if list(few); len(changes) < few { // a list that reaches its limit may have gaps
			return changes, records, last
		}
	}
	list(0)
	return changes, records, last
}

func covers(from, end, key []byte) bool {
	if len(end) == 0 {
		return bytes.Equal(key, from)
	}
	return bytes.Compare(key, from) >= 0 && (string(end) == share.NoEnd || bytes.Compare(key, end) < 0)
}

// eventOf decodes a change. The record of a deletion has the key alone.
func eventOf(change, record []byte) *mvccpb.Event {
	e := &mvccpb.Event{Type: typeOfRecord(change), Kv: &mvccpb.KeyValue{}}
	_ = proto.Unmarshal(record, e.Kv) // mvcc has written it, or decoded it when it opened the file
	if e.Type == mvccpb.Event_DELETE {
		e.Kv.ModRevision = revisionOf(change)
	}
	return e
}

func typeOfRecord(change []byte) mvccpb.Event_EventType {
	if mvcc.IsTombstone(change) {
		return mvccpb.Event_DELETE
	}
	return mvccpb.Event_PUT
}
