package v3db

import (
	"bytes"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db/dbfile"
	"pando/snapshot/boltfile"
)

var (
	// ErrChecksum is in the error for a database that can be read, but does not hold what was written.
	ErrChecksum = errors.New("a checksum is wrong")
	// errKeysChecksum is ErrChecksum if only keys and values are affected.
	errKeysChecksum = fmt.Errorf("%w: a key or a value has changed", ErrChecksum)
	errRestChecksum = fmt.Errorf("%w: a lease, a user, a shared write or a setting has changed", ErrChecksum)
)

// verifyPages reads all that a transaction sees, and returns which pages are in use. It finds the damage
// at which bbolt or etcd's code would end the process, some of it on goroutines of their own, and
// it checks the seal. It calls pace with the size of each record, and gives up at its error.
func verifyPages(file string, tx *bolt.Tx, pace func(bytes int) error) (used []bool, err error) {
	var found recordCheck
	var gaveUp error
	visit := func(bucket, key, value []byte) error {
		if gaveUp = pace(len(key) + len(value)); gaveUp != nil {
			return gaveUp
		}
		return found.add(bucket, key, value)
	}
	err = withDamage(file, func() (err error) {
		used, err = boltfile.CheckPages(dbfile.Mapped(tx), tx.DB().Info().PageSize, uint64(tx.Cursor().Bucket().Root()), visit)
		if err == nil {
			err = found.conclude(tx)
		}
		if err == nil || gaveUp != nil {
			return gaveUp
		}
		return damaged(file, err)
	})
	return used, err
}

func unpaced(int) error { return nil }

// recordCheck is given each bucket and each record of a database.
type recordCheck struct {
	sums     boltfile.Seal
	revision []byte // of the last record of keys
}

func (c *recordCheck) add(bucket, key, value []byte) error {
	c.sums = c.sums.Plus(boltfile.SealOf(bucket, key, value))
	if key != nil && !c.readable(bucket, key, value) {
		return fmt.Errorf("record %.20x of bucket %q cannot be decoded", key, bucket)
	}
	return nil
}

func isRevision(b []byte) bool {
	return len(b) >= revisionBytes && b[0] < 0x80 && b[8] == '_' && b[9] < 0x80 &&
		(len(b) == revisionBytes || string(b[revisionBytes:]) == "t")
}

func (c *recordCheck) readable(bucket, key, value []byte) bool {
	switch string(bucket) {
	case "key":
		if !isRevision(key) || bytes.Equal(key[:revisionBytes], c.revision) {
			return false
		}
		c.revision = key[:revisionBytes]
		return isMessage(value)
	case "lease":
		return len(key) == 8 && proto.Unmarshal(value, &leasepb.Lease{}) == nil
	case "alarm":
		return proto.Unmarshal(key, &pb.AlarmMember{}) == nil
	case "authUsers":
		return Unmarshal(value, &authpb.User{}) == nil
	case "authRoles":
		return proto.Unmarshal(value, &authpb.Role{}) == nil
	case records{}.String():
		return len(key) == 8
	case "meta", "auth":
		switch string(key) {
		case "consistent_index", "term", "authRevision":
			return len(value) == 8
		case "scheduledCompactRev", "finishedCompactRev":
			return isRevision(value)
		}
	}
	return true
}

// isMessage reports whether a protobuf message of only numbers and bytes can be decoded.
func isMessage(b []byte) bool {
	for len(b) > 0 {
		field, _, n := protowire.ConsumeField(b)
		if n < 0 || !field.IsValid() {
			return false
		}
		b = b[n:]
	}
	return true
}

// conclude comes after the last record.
func (c *recordCheck) conclude(tx *bolt.Tx) error {
	if keys := tx.Bucket(schema.Key.Name()); keys != nil && tx.Bucket(schema.Meta.Name()) == nil {
		return errors.New(`bucket "meta" is missing`)
	}
	switch want, sealed := boltfile.ReadSeal(tx); {
	case !sealed || want == c.sums:
		return nil
	case want.Rest != c.sums.Rest:
		return errRestChecksum
	}
	return errKeysChecksum
}
