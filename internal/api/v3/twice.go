package v3

import (
	"bytes"
	"cmp"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// writesTwice reports whether a transaction may put a key that it also puts or deletes elsewhere.
// Two writes in opposite branches never both run, so they do not count. etcd accepts two more
// cases, and clients may rely on them:
//
//   - A nested transaction deletes what an earlier one beside it has put.
//   - The deletion has no end ("from this key on"). It counts only against a put that keeps the old
//     value or lease, which cannot be carried out once the key is gone.
//
// The writes are swept in the order of their keys. Each leaves its mark on the steps that enclose
// it, so a put has to look only at the neighbours along its own path: Options.TxnOps at most.
func writesTwice(root *step, writes []*step) bool {
	slices.SortFunc(writes, func(a, b *step) int {
		return cmp.Or(bytes.Compare(a.request.GetKey(), b.request.GetKey()), a.kind()-b.kind())
	})
	for _, w := range writes {
		put, ok := w.request.(*pb.PutRequest)
		if ok && (root.covered.puts(put) || root.covered.deletes(put)) && w.collides(put) {
			return true
		}
		for s := w; s != nil; s = s.parent {
			s.covered.add(w.request)
		}
	}
	return false
}

// The kinds of operations, in the order in which the sweep takes those with the same key.
const (
	stepReads = iota
	stepDeletes
	stepPuts
)

func (s *step) kind() int {
	switch s.request.(type) {
	case *pb.DeleteRangeRequest:
		return stepDeletes
	case *pb.PutRequest:
		return stepPuts
	}
	return stepReads
}

// collides reports whether a step that runs together with s writes the key of its put.
func (s *step) collides(put *pb.PutRequest) bool {
	for ; s != nil; s = s.parent {
		for i := range s.branch {
			other := &s.branch[i]
			mayDelete := s.txn != nil && other.txn != nil && i > s.position
			if other != s && (other.covered.puts(put) || !mayDelete && other.covered.deletes(put)) {
				return true
			}
		}
	}
	return false
}

// coverage sums up the writes in a step that the sweep has passed.
type coverage struct {
	lastPut, lastDeleted []byte // single keys
	deletedTo            []byte // the highest end of a range
	deletedAll           bool   // a range has no end
}

func (c *coverage) add(write keyed) {
	switch deletion, ok := write.(*pb.DeleteRangeRequest); {
	case !ok:
		c.lastPut = write.GetKey()
	case len(deletion.RangeEnd) == 0:
		c.lastDeleted = deletion.Key
	case string(deletion.RangeEnd) == "\x00":
		c.deletedAll = true
	case bytes.Compare(deletion.RangeEnd, c.deletedTo) > 0:
		c.deletedTo = deletion.RangeEnd
	}
}

func (c *coverage) puts(put *pb.PutRequest) bool { return bytes.Equal(put.Key, c.lastPut) }

func (c *coverage) deletes(put *pb.PutRequest) bool {
	return bytes.Equal(put.Key, c.lastDeleted) || bytes.Compare(put.Key, c.deletedTo) < 0 ||
		c.deletedAll && (put.IgnoreValue || put.IgnoreLease)
}
