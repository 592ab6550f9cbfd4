package v3db

import (
	"cmp"
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"pando/store/share"
)

// The numbers of the fields of mvccpb.KeyValue and pb.RangeResponse that are handled without them.
const (
	keyField, versionField, valueField = 1, 4, 5
	kvsField                           = 2
)

// listKeys is how many keys are taken from mvcc's index at a time.
const listKeys = 512

// InKeyOrder reports whether a range is answered in the order in which it is stored.
func InKeyOrder(r *pb.RangeRequest) bool {
	return r.SortTarget == pb.RangeRequest_KEY && r.SortOrder != pb.RangeRequest_DESCEND
}

// isListing reports whether a listing can answer a request.
func isListing(r *pb.RangeRequest) bool {
	return len(r.RangeEnd) > 0 && !r.CountOnly && InKeyOrder(r) && !txn.HasRevisionFilters(r)
}

// RangeEnd is the end of a range as mvcc wants it: nil for one key, empty for no bound.
func RangeEnd(end []byte) []byte {
	switch {
	case len(end) == 0:
		return nil
	case string(end) == share.NoEnd:
		return []byte{}
	}
	return end
}

// summary returns the count of a range of which so many keys were listed, and whether there are more.
func (t *chargedRead) summary(ctx context.Context, r *pb.RangeRequest, revision, listed int64,
) (*pb.RangeResponse, error) {
	if !r.CountOnly && (r.Limit <= 0 || listed < r.Limit) {
		return &pb.RangeResponse{Count: listed}, nil
	}
	n, err := t.count(ctx, r.Key, RangeEnd(r.RangeEnd), revision)
	return &pb.RangeResponse{Count: int64(n), More: !r.CountOnly && int64(n) > listed}, err
}

// listing answers a range at one revision without decoding it: a record in the file is the KeyValue
// of the wire, so it is copied straight into the answer. It reads mvcc's index and the file in turns,
// each in a transaction of its own. It must never have two open: a commit that maps the file anew
// waits for the first, and keeps the second from opening.
type listing struct {
	kv      chargedKV
	request *pb.RangeRequest
	end     []byte

	latest   int64 // the store's revision at the first page
	revision int64 // that is read; 0 before the first page, if it is the latest

	// These save addRecord its allocations.
	head   [11]byte // a tag and a length
	fields [3][]byte
}

func (l *listing) run(ctx context.Context) error {
	listed, err := l.addKeys(ctx)
	if err != nil {
		return err
	}
	tx := l.kv.begin()
	defer tx.End()
	if l.revision < tx.FirstRev() { // the only record that is left of a revision may be the wrong one
		return mvcc.ErrCompacted
	}
	summary, err := tx.summary(ctx, l.request, l.revision, listed)
	if err != nil {
		return err
	}
	encoded, err := proto.Marshal(summary)
	if err != nil {
		return err
	}
	return l.kv.call.Append(encoded)
}

func (l *listing) addKeys(ctx context.Context) (listed int64, err error) {
	l.revision = max(l.request.Revision, 0)
	for key, limit := l.request.Key, l.request.Limit; ; {
		o := mvcc.RangeOptions{FastKeysOnly: true, Limit: listKeys}
		if limit > 0 {
			o.Limit = min(listKeys, limit-listed)
		}
		page, err := keysAt{ctx, l.kv.KV, l.revision}.read(key, l.end, o)
		if err != nil {
			return 0, err
		}
		l.latest, l.revision = cmp.Or(l.latest, page.Rev), cmp.Or(l.revision, page.Rev)
		rest, err := l.addStored(page.KVs)
		if err == nil && len(rest) > 0 {
			err = l.addDecoded(ctx, rest[0].Key, len(rest))
		}
		n := int64(len(page.KVs))
		if listed += n; err != nil || n < o.Limit || listed == limit {
			return listed, err
		}
		key = keyAfter(page.KVs[n-1].Key)
		l.kv.call.Pace()
	}
}

// addStored adds keys that mvcc's index has listed, as far as it finds their records.
func (l *listing) addStored(keys []*mvccpb.KeyValue) (rest []*mvccpb.KeyValue, err error) {
	l.kv.reader.db.withFile(func(b backend.Backend) {
		file := b.ConcurrentReadTx()
		defer file.RUnlock()
		rest = keys
		for _, record := range storedRecords(file, keys) {
			if record == nil || err != nil {
				return
			}
			rest, err = rest[1:], l.addRecord(record)
		}
	})
	return rest, err
}

// addDecoded has mvcc read so many keys.
func (l *listing) addDecoded(ctx context.Context, key []byte, keys int) error {
	tx := l.kv.begin()
	defer tx.End()
	var record []byte
	for page, err := range tx.pages(ctx, key, l.end, mvcc.RangeOptions{Rev: l.revision, Limit: int64(keys)}) {
		if err != nil {
			return err
		}
		for _, kv := range page {
			if record, err = (proto.MarshalOptions{}).MarshalAppend(record[:0], kv); err != nil {
				return err
			}
			if err := l.addRecord(record); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *listing) addRecord(record []byte) error {
	var rest []byte
	if l.request.KeysOnly {
		record, _, rest = cutField(record, valueField)
	}
	head := protowire.AppendTag(l.head[:0], kvsField, protowire.BytesType)
	l.fields = [...][]byte{protowire.AppendVarint(head, uint64(len(record)+len(rest))), record, rest}
	return l.kv.call.Append(l.fields[:]...)
}

// cutField splits an encoded message around a field, whose content it returns without tag and
// length. If there is no such field, all of the message comes before it.
func cutField(message []byte, wanted protowire.Number) (before, content, after []byte) {
	for at := 0; at < len(message); {
		number, kind, size := protowire.ConsumeField(message[at:])
		if size < 0 {
			break
		}
		if number == wanted {
			content = message[at+protowire.SizeTag(number) : at+size]
			if kind == protowire.BytesType {
				content, _ = protowire.ConsumeBytes(content)
			}
			return message[:at], content, message[at+size:]
		}
		at += size
	}
	return message, nil, nil
}

func recordField(record []byte, number protowire.Number) []byte {
	_, content, _ := cutField(record, number)
	return content
}
