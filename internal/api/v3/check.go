package v3

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// keyed is a range, a put, a deletion or a comparison.
type keyed interface{ GetKey() []byte }

// malformed returns the error for a request that makes no sense, whatever the database holds.
func malformed(request keyed) error {
	put, _ := request.(*pb.PutRequest) // the getters of a nil request return harmless zeros
	get, _ := request.(*pb.RangeRequest)
	switch {
	case request == nil:
		return rpctypes.ErrGRPCKeyNotFound // etcd's answer to an empty operation
	case len(request.GetKey()) == 0:
		return rpctypes.ErrGRPCEmptyKey
	case put.GetIgnoreValue() && len(put.Value) > 0:
		return rpctypes.ErrGRPCValueProvided
	case put.GetIgnoreLease() && put.Lease != 0:
		return rpctypes.ErrGRPCLeaseProvided
	case pb.RangeRequest_SortOrder_name[int32(get.GetSortOrder())] == "",
		pb.RangeRequest_SortTarget_name[int32(get.GetSortTarget())] == "":
		return rpctypes.ErrGRPCInvalidSortOption
	}
	return nil
}

// checkTxn refuses a transaction that is too large, has a malformed part, scans a key too often, or
// writes a key twice. most is Options.TxnOps.
func checkTxn(r *pb.TxnRequest, most int) error {
	root := &step{txn: r}
	var writes []*step
	var scans []ranged
	for todo := []*step{root}; len(todo) > 0; {
		s := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		if s.txn == nil {
			if err := malformed(s.request); err != nil {
				return err
			}
			if s.kind() != stepReads {
				writes = append(writes, s)
			}
			if scan, ok := s.request.(ranged); ok && len(scan.GetRangeEnd()) > 0 {
				scans = append(scans, scan)
			}
			continue
		}
		s.width += max(len(s.txn.Compare), len(s.txn.Success), len(s.txn.Failure))
		if s.width > most || s.depth > maxNesting {
			return rpctypes.ErrGRPCTooManyOps
		}
		for _, c := range s.txn.Compare {
			if err := malformed(c); err != nil {
				return err
			}
			scans = append(scans, c)
		}
		todo = s.push(s.push(todo, s.txn.Failure), s.txn.Success)
	}
	if overlapMoreThan(scans, listsOfTxn*int64(most)) {
		return rpctypes.ErrGRPCTooManyOps
	}
	if writesTwice(root, writes) {
		return rpctypes.ErrGRPCDuplicateKey
	}
	return nil
}

// step is a node in the tree of a transaction: a transaction, or a single operation.
type step struct {
	txn     *pb.TxnRequest
	request keyed // if txn is nil

	parent   *step
	branch   []step // the steps that run if this one does, itself included
	position int    // in branch
	depth    int    // how many transactions enclose it
	width    int    // the sum of their longest lists, which Options.TxnOps bounds

	covered coverage // see writesTwice
}

// push puts a branch of s on a stack, with its first operation on top.
func (s *step) push(stack []*step, operations []*pb.RequestOp) []*step {
	branch := make([]step, len(operations))
	for i, op := range slices.Backward(operations) {
		branch[i] = step{
			txn: op.GetRequestTxn(), request: requestOf(op),
			parent: s, branch: branch, position: i, depth: s.depth + 1, width: s.width,
		}
		stack = append(stack, &branch[i])
	}
	return stack
}

// requestOf returns nil for a transaction and for an empty operation.
func requestOf(op *pb.RequestOp) keyed {
	switch r := op.GetRequest().(type) {
	case *pb.RequestOp_RequestPut:
		return r.RequestPut
	case *pb.RequestOp_RequestDeleteRange:
		return r.RequestDeleteRange
	case *pb.RequestOp_RequestRange:
		return r.RequestRange
	}
	return nil
}
