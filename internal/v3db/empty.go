package v3db

import (
	"context"
	"errors"
	"hash/crc32"

	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// FirstRevision is that of a store in which nothing was ever written.
const FirstRevision = 1

// emptySize is about what the file of such a store takes. It is reported while there is no file,
// because JSON leaves out a size of 0 and programs divide by it.
const emptySize = 20 << 10

// HashOfNone is mvcc's hash of such a store.
var HashOfNone = crc32.Checksum(schema.Key.Name(), crc32.MakeTable(crc32.Castagnoli))

// noKeys is the store before the database is there: empty, and only read.
type noKeys struct{ mvcc.WatchableKV }

// Read implements mvcc.KV.
func (noKeys) Read(mvcc.ReadTxMode, *traceutil.Trace) mvcc.TxnRead { return noKeysRead{} }

// Rev implements mvcc.KV.
func (noKeys) Rev() int64 { return FirstRevision }

type noKeysRead struct{}

// FirstRev implements mvcc.TxnRead, as the other methods do.
func (noKeysRead) FirstRev() int64 { return FirstRevision }
func (noKeysRead) Rev() int64      { return FirstRevision }
func (noKeysRead) End()            {}
func (noKeysRead) Range(_ context.Context, _, _ []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	if o.Rev > FirstRevision {
		return &mvcc.RangeResult{Count: -1, Rev: FirstRevision}, mvcc.ErrFutureRev
	}
	return &mvcc.RangeResult{Rev: FirstRevision}, nil
}

// createEmpty makes a database in which etcd finds what it needs to start.
func createEmpty(file string) error {
	db, err := bolt.Open(file, 0o600, &bolt.Options{NoSync: true, NoGrowSync: true})
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		_, err := tx.CreateBucket(schema.Key.Name())
		if err == nil {
			_, err = tx.CreateBucket(schema.Meta.Name())
		}
		return err
	})
	return errors.Join(err, db.Close())
}

// noUsers is the store of users before the database is there: empty, and only read.
type noUsers struct{ auth.AuthStore }

// IsAuthEnabled implements auth.AuthStore, as the other methods do.
func (noUsers) IsAuthEnabled() bool                                  { return false }
func (noUsers) Revision() uint64                                     { return 1 }
func (noUsers) IsRangePermitted(_ *auth.AuthInfo, _, _ []byte) error { return nil }
func (noUsers) IsAdminPermitted(*auth.AuthInfo) error                { return nil }
func (noUsers) UserGet(*pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	return nil, auth.ErrUserNotFound
}
func (noUsers) RoleGet(*pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	return nil, auth.ErrRoleNotFound
}
func (noUsers) UserList(*pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	return &pb.AuthUserListResponse{}, nil
}
func (noUsers) RoleList(*pb.AuthRoleListRequest) (*pb.AuthRoleListResponse, error) {
	return &pb.AuthRoleListResponse{}, nil
}
