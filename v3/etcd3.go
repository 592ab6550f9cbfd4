package v3

import (
	"bytes"
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Beside etcd 3.4 or 3.5, nothing is proposed that those would carry out differently. Where they
// propose such an entry themselves, it is carried out as most of their members do.

// Etcd3 says what runs beside this member. Any goroutine may call its methods.
type Etcd3 interface {
	// Version is "3.4" or "3.5" if such an etcd may apply what is proposed now, and otherwise "".
	Version() string
	// RightsDiffer returns an error if a member checks the rights of users differently.
	RightsDiffer() error
	// AskAboutLease posts to a path of the leader's peer port.
	AskAboutLease(ctx context.Context, leader uint64, path string, body []byte) (status int, answer []byte, err error)
}

// etcd3 is Etcd3.Version.
func (s *Server) etcd3() string {
	if s.options.Etcd3 == nil {
		return ""
	}
	return s.options.Etcd3.Version()
}

func notBesideEtcd(what string) error {
	return status.Error(codes.FailedPrecondition, "etcdserver: not capable while etcd is a member: "+what)
}

// alikeInEtcd3 refuses a request that an etcd beside this member would carry out differently.
func (s *Server) alikeInEtcd3(ctx context.Context, r *pb.InternalRaftRequest) error {
	if s.etcd3() == "" {
		return nil
	}
	switch grant := r.GetAuthRoleGrantPermission().GetPerm(); {
	case r.AuthEnable != nil:
		if err := s.options.Etcd3.RightsDiffer(); err != nil {
			return notBesideEtcd(err.Error())
		}
	case grant != nil && (len(grant.Key) == 0 || endsBeforeItBegins(grant.Key, grant.RangeEnd)):
		return auth.ErrInvalidAuthMgmt // etcd 3.4.23 would grant it
	case r.Txn != nil && recreates(r.Txn):
		return notBesideEtcd("a transaction that deletes all keys from one on and puts one of them ends etcd 3.5 at a later compaction")
	case anyOp(r.Txn, readsAtRevision):
		if err := s.member.BarrierV3(ctx); err != nil {
			return err
		}
		return s.db.unreadable(r.Txn, func(*pb.RangeRequest) {})
	}
	return nil
}

func endsBeforeItBegins(key, end []byte) bool {
	return len(end) > 0 && string(end) != "\x00" && bytes.Compare(key, end) >= 0
}

// recreates reports whether a transaction has a deletion without an end, and a put within it. All
// other ways to delete and put one key are refused anyway.
func recreates(t *pb.TxnRequest) bool {
	var from []byte
	anyOp(t, func(op *pb.RequestOp) bool {
		if d := op.GetRequestDeleteRange(); string(d.GetRangeEnd()) == "\x00" && (from == nil || bytes.Compare(d.Key, from) < 0) {
			from = d.Key
		}
		return false
	})
	return from != nil && anyOp(t, func(op *pb.RequestOp) bool {
		put := op.GetRequestPut()
		return put != nil && bytes.Compare(put.Key, from) >= 0
	})
}

func readsAtRevision(op *pb.RequestOp) bool { return op.GetRequestRange().GetRevision() != 0 }

// unreadable calls found for each range of a transaction whose revision is compacted or in the
// future, and returns mvcc's error for one of them.
func (d *Database) unreadable(t *pb.TxnRequest, found func(*pb.RangeRequest)) (err error) {
	first, latest := d.kv.FirstRev(), d.kv.Rev()
	anyOp(t, func(op *pb.RequestOp) bool {
		switch r := op.GetRequestRange(); {
		case r.GetRevision() > latest:
			err = mvcc.ErrFutureRev
			found(r)
		case r.GetRevision() != 0 && r.GetRevision() < first:
			err = mvcc.ErrCompacted
			found(r)
		}
		return false
	})
	return err
}

// writeDespiteRanges prepares a transaction from the log for etcd's rule: the members that were not
// asked drop its ranges, so they write even if a range would fail. It returns the error for the
// proposer, if a range would.
func (d *Database) writeDespiteRanges(t *pb.TxnRequest) error {
	if d.options.EtcdRules == nil || !anyOp(t, readsAtRevision) || !d.options.EtcdRules() {
		return nil
	}
	err := d.unreadable(t, func(r *pb.RangeRequest) { r.Revision = 0 })
	if errors.Is(err, mvcc.ErrCompacted) {
		return status.Error(codes.Unknown, "etcdserver: the transaction was carried out, but a compaction has overtaken one of its ranges")
	}
	return err
}

// loggedPassword returns what the log has beside the hash of a new password. etcd 3.4 reads no hash,
// so beside it that is the password itself, as in its own entries.
func (s *Server) loggedPassword(password, random string) (string, error) {
	switch {
	case s.etcd3() != "3.4":
		return random, nil
	case password == "":
		return "", notBesideEtcd("etcd 3.4 takes neither a hashed password nor an empty one")
	}
	return password[:min(len(password), maxPassword)], nil
}

// KeyHash is etcd's hash of the keys from one revision up to another.
type KeyHash struct {
	Hash                uint32
	Compacted, Revision int64
	Latest              int64 // the revision of the database
}

// HashKeys hashes the keys up to a revision, or up to the latest if that is 0. Any goroutine may call it.
func (d *Database) HashKeys(revision int64) (KeyHash, error) {
	if !d.IsOpen() {
		return KeyHash{}, mvcc.ErrFutureRev
	}
	found, latest, err := d.kv.HashStorage().HashByRev(revision)
	return KeyHash{Hash: found.Hash, Compacted: found.CompactRevision, Revision: found.Revision, Latest: latest}, err
}

// TokenOf returns the token of a call, "" if it has none.
func TokenOf(ctx context.Context) string { return tokenOf(ctx) }
