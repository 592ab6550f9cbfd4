package v3

import (
	"cmp"
	"context"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/guard/rpcmeter"
)

// chunkBytes is the size at which a part of a streamed range is complete.
const chunkBytes = 1 << 20

// RangeStream sends a range in parts that all belong to one revision. Only the last part has the
// header and the count. No transaction is open while the client reads, so a compaction beyond that
// revision ends the stream.
func (s *Server) RangeStream(r *pb.RangeRequest, stream pb.KV_RangeStreamServer) error {
	if err := malformed(r); err != nil {
		return err
	}
	switch { // all would need the whole range at once; the texts are etcd's
	case !txn.IsDefaultOrdering(r.SortTarget, r.SortOrder):
		return status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	case txn.HasRevisionFilters(r):
		return status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
	case !inKeyOrder(r):
		return s.streamSorted(r, stream)
	}
	ctx := stream.Context()
	if err := s.read(ctx, r.Serializable); err != nil {
		return asStatus(err)
	}
	parts := rangeParts{s: s, request: r, next: r.Key}
	for {
		var part *pb.RangeResponse
		// The caller may lose his right, or the keys may become shared, while the stream lasts.
		err := s.permitted(ctx, mayRead(r), func() (err error) {
			part, err = parts.read(ctx)
			return err
		})
		if err = cmp.Or(err, s.guardShares(ctx, r)); err != nil {
			return asStatus(err)
		}
		if err := stream.Send(&pb.RangeStreamResponse{RangeResponse: part}); err != nil || part.Header != nil {
			return err
		}
		rpcmeter.CallOf(ctx).Unreserve(math.MaxInt64)
	}
}

// streamSorted answers a range that names a sort target without an order, which etcd accepts. It
// is ascending, and has to be sorted as a whole, so it has one part.
func (s *Server) streamSorted(r *pb.RangeRequest, stream pb.KV_RangeStreamServer) error {
	found, err := s.Range(stream.Context(), r)
	if err = cmp.Or(err, s.guardShares(stream.Context(), r)); err != nil {
		return asStatus(err)
	}
	return stream.Send(&pb.RangeStreamResponse{RangeResponse: found})
}

// rangeParts is how far a streamed range has come.
type rangeParts struct {
	s       *Server
	request *pb.RangeRequest // the first part fixes its revision
	latest  int64            // the store's revision at the first part
	next    []byte
	listed  int64
}

// read returns the next part, which has a header if it is the last.
func (p *rangeParts) read(ctx context.Context) (*pb.RangeResponse, error) {
	tx, r := p.s.chargedKV().begin(), p.request
	defer tx.End()
	if p.latest = cmp.Or(p.latest, tx.Rev()); r.Revision <= 0 {
		r.Revision = p.latest
	}
	keys, full, err := p.readKeys(ctx, tx)
	if err != nil || full {
		return &pb.RangeResponse{Kvs: keys}, err
	}
	last, err := tx.summary(ctx, r, r.Revision, p.listed)
	last.Header, last.Kvs = p.s.header(p.latest), keys
	return last, err
}

// readKeys reads until the part is full, or the range or its limit ends.
func (p *rangeParts) readKeys(ctx context.Context, tx *chargedRead) (keys []*mvccpb.KeyValue, full bool, err error) {
	r := p.request
	if r.CountOnly {
		return nil, false, nil
	}
	o := mvcc.RangeOptions{Rev: r.Revision, Limit: max(r.Limit, 0) - p.listed, FastKeysOnly: r.KeysOnly}
	var size int64
	for page, err := range tx.pages(ctx, p.next, mvccEnd(r.RangeEnd), o) {
		if err != nil {
			return nil, false, err
		}
		for i, kv := range page {
			if size += keyBytes(kv); size >= chunkBytes {
				page = page[:i+1]
				break
			}
		}
		if err := tx.charge(ctx, page); err != nil {
			return nil, false, err
		}
		keys, p.next = append(keys, page...), keyAfter(page[len(page)-1].Key)
		if p.listed += int64(len(page)); size >= chunkBytes {
			return keys, len(r.RangeEnd) > 0 && p.listed != r.Limit, nil
		}
	}
	return keys, false, nil
}
