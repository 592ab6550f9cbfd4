package v3

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/internal/v3db"
	"pando/share"
	"pando/store"
)

// The database was released as a part of this package. Package v3db has it now, and explains these
// names.
type (
	Database = v3db.Database
	Digest   = v3db.Digest
	Frozen   = v3db.Frozen
	KeyHash  = v3db.KeyHash
	Record   = v3db.Record
	Summary  = v3db.Summary
	Usage    = v3db.Usage
	Witness  = v3db.Witness
)

// ErrStopped is the end of an entry that waited for room until Database.Stop.
var ErrStopped = v3db.ErrStopped

// New returns a Database for the file at path, which need not exist.
func New(path string, sharing *share.Sharing, o Options) *Database {
	return v3db.New(path, sharing, v3db.Options{
		QuotaBytes: o.QuotaBytes, MinTTL: o.MinTTL, Store: o.Store, Logger: o.Logger,
		AuthToken: o.AuthToken, AnyToken: o.AnyToken, AuthTokenTTL: o.AuthTokenTTL, BcryptCost: o.BcryptCost,
		EtcdRules: o.EtcdRules, RecordsCopied: o.RecordsCopied, Witness: o.Witness,
	})
}

// Decode reads a v3 entry of the log.
func Decode(data []byte) (*pb.InternalRaftRequest, error) { return v3db.Decode(data) }

// Puts returns the puts of a log entry.
func Puts(data []byte) []*pb.PutRequest { return v3db.Puts(data) }

// IndexOf verifies a database, and returns its log index.
func IndexOf(file string) (uint64, error) { return v3db.IndexOf(file) }

// StoredMembers returns the members in a database, and whether its authentication is on.
func StoredMembers(file string) ([]store.Member, bool, error) { return v3db.StoredMembers(file) }

// Survey verifies and describes a database.
func Survey(file string, visit func(key string, size int)) (Summary, error) {
	return v3db.Survey(file, visit)
}

// VisitKeys verifies a database, and calls visit for each present key.
func VisitKeys(file string, visit func(key, value string, leased bool)) error {
	return v3db.VisitKeys(file, visit)
}

// BumpRevision durably raises the revision of a database by n.
func BumpRevision(file string, n uint64) error { return v3db.BumpRevision(file, n) }

// CreateEmpty durably makes a database without keys.
func CreateEmpty(file string, index, term uint64) error { return v3db.CreateEmpty(file, index, term) }

// Detach durably makes a database the beginning of a new log.
func Detach(file string, index, term uint64) error { return v3db.Detach(file, index, term) }
