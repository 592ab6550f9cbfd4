package v3

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"

	"pando/internal/api/grpcserver"
	"pando/internal/v3db"
)

// Range implements pb.KVServer, as the other methods do.
func (s *Server) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if err := malformed(r); err != nil {
		return nil, err
	}
	if err := s.read(ctx, r.Serializable); err != nil {
		return nil, asStatus(err)
	}
	var found *pb.RangeResponse
	err := s.authorizer.permitted(ctx, mayRead(r), func() (err error) {
		found, err = s.reader.Range(ctx, callOf(ctx), r)
		return err
	})
	if err != nil {
		return nil, asStatus(err)
	}
	s.fill(found.Header)
	return found, nil
}

// callOf returns nil if a Go program has called the method directly.
func callOf(ctx context.Context) v3db.Call {
	if call := grpcserver.CallOf(ctx); call != nil {
		return call
	}
	return nil
}

// Put writes one key.
func (s *Server) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	if err := malformed(r); err != nil {
		return nil, err
	}
	return propose[*pb.PutResponse](ctx, s.proposer, &pb.InternalRaftRequest{Put: r})
}

// DeleteRange removes keys.
func (s *Server) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	if err := malformed(r); err != nil {
		return nil, err
	}
	return propose[*pb.DeleteRangeResponse](ctx, s.proposer, &pb.InternalRaftRequest{DeleteRange: r})
}

// Txn carries out a transaction, which goes through the log if it may write.
func (s *Server) Txn(ctx context.Context, r *pb.TxnRequest) (found *pb.TxnResponse, err error) {
	if err := checkTxn(r, s.options.TxnOps); err != nil {
		return nil, err
	}
	if !txn.IsTxnReadonly(r) {
		return propose[*pb.TxnResponse](ctx, s.proposer, &pb.InternalRaftRequest{Txn: r})
	}
	if err := s.read(ctx, txn.IsTxnSerializable(r)); err != nil {
		return nil, asStatus(err)
	}
	err = s.authorizer.permitted(ctx, mayTransact(r), func() (err error) {
		found, err = s.reader.Txn(ctx, callOf(ctx), r)
		return err
	})
	if err != nil {
		return nil, asStatus(err)
	}
	s.fill(found.Header)
	return found, nil
}
