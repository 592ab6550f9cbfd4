package v3db

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db/dbfile"
)

// Digest sums up what has to be the same in all members' databases at one log index. It is the
// zero value both for an empty database and for none.
type Digest struct {
	Writes    int64  // revisions after the first
	Compacted int64  // revision up to which the history is compacted
	Keys      uint64 // hash of every version that can still be read
	Leases    uint64
	Auth      uint64 // hash of users, roles and the switch
}

// Frozen is the database as of one log entry. Writers go on while it is read. It has to be closed
// before the Database is, and soon: the file reuses no pages meanwhile.
type Frozen struct {
	db                  *Database
	tx                  backend.ReadTx // nil without a database
	at                  position
	revision, compacted int64
	damage              error // also with Options.Unchecked
}

// Freeze is called by whoever applies the entry at index. It returns nil if the database holds
// later entries already, as it may after a start.
func (d *Database) Freeze(index uint64) *Frozen {
	if !d.IsOpen() {
		return &Frozen{}
	}
	if d.index.ConsistentIndex() > index {
		return nil
	}
	at := position{d.current.Load(), d.index.ConsistentIndex()}
	if d.frozenAt != at { // the file of an idle member stays as it is
		d.frozenAt = at
		at.file.CommitDeletions()
	}
	return &Frozen{
		db: d, at: at, revision: d.kv.Rev(), compacted: max(d.kv.FirstRev(), 0),
		tx: d.backend().ConcurrentReadTx(), damage: cmp.Or(d.Damage(), d.looked),
	}
}

// position is the last entry that a file has.
type position struct {
	file  *dbfile.File
	index uint64
}

// Stamp stays the same until an entry is applied, or any process writes to the file.
type Stamp struct {
	position
	inode   uint64
	changed unix.Timespec
}

// coarsestClock is how far apart two writes may be that a file system gives the same time.
const coarsestClock = 2 * time.Second

// Stamp is called before the state is read. ok is false if the next write might not change it.
func (f *Frozen) Stamp() (_ Stamp, ok bool) {
	var file unix.Stat_t
	if f.tx == nil || unix.Stat(f.db.path, &file) != nil {
		return Stamp{}, false
	}
	return Stamp{f.at, file.Ino, file.Ctim}, time.Since(time.Unix(file.Ctim.Unix())) > coarsestClock
}

// Close releases the state.
func (f *Frozen) Close() {
	if f.tx != nil {
		f.tx.RUnlock()
	}
}

// Digest hashes the state. It calls pace with the size of each record, and gives up at its error.
// fromEtcd reports whether etcd has run on the database: Pando stores no cluster version there.
func (f *Frozen) Digest(pace func(bytes int) error) (d Digest, fromEtcd bool, err error) {
	if f.tx == nil {
		return d, false, nil
	}
	d.Writes, d.Compacted = f.revision-FirstRevision, f.compacted
	err = withDamage(f.db.path, func() (err error) {
		fromEtcd = valueIn(f.tx, schema.Cluster, schema.ClusterClusterVersionKeyName) != nil
		d.Leases = f.sum(schema.Lease, describeLease)
		d.Auth = f.sum(schema.AuthUsers, describeUser) + f.sum(schema.AuthRoles, describeRole)
		if bytes.Equal(valueIn(f.tx, schema.Auth, schema.AuthEnabledKeyName), []byte{1}) {
			d.Auth++
		}
		d.Keys, err = f.sumKeys(pace)
		return err
	})
	return d, fromEtcd, err
}

// sumKeys hashes the versions after the compacted revision, and the keys as they were at it. The
// result does not depend on how far compaction has come, or on which tombstones it leaves.
func (f *Frozen) sumKeys(pace func(bytes int) error) (sum uint64, err error) {
	firstKept := binary.BigEndian.AppendUint64(nil, uint64(f.compacted)+1)
	latest := map[uint64]uint64{} // hash of a key → hash of its last compacted version
	for revision, record := range f.versions {
		if err := pace(len(revision) + len(record)); err != nil {
			return 0, err
		}
		switch {
		case bytes.Compare(revision, firstKept) >= 0:
			sum += hashPair(revision, record)
		case mvcc.IsTombstone(revision):
			delete(latest, hashOfKey(record))
		default:
			latest[hashOfKey(record)] = hashPair(revision, record)
		}
	}
	for _, hash := range latest {
		sum += hash
	}
	return sum, nil
}

// committedKeys is the bucket of keys under an ID for which the backend buffers nothing. A range
// with a limit would otherwise prefer the newest versions, from the buffer, to the next ones.
type committedKeys struct{ backend.Bucket }

// ID implements backend.Bucket.
func (committedKeys) ID() backend.BucketID { return 2000 }

// versionsPerPage is how many records are fetched at a time. Their bytes are not copied.
const versionsPerPage = 1000

// versions lists the bucket of keys in order. UnsafeForEach would lock other readers out.
func (f *Frozen) versions(yield func(revision, record []byte) bool) {
	from, end := []byte{0}, []byte{0xff}
	for _, bucket := range []backend.Bucket{committedKeys{schema.Key}, schema.Key} {
		for {
			revisions, records := f.tx.UnsafeRange(bucket, from, end, versionsPerPage)
			for i, revision := range revisions {
				if !yield(revision, records[i]) {
					return
				}
			}
			// Only a damaged file is out of order, and it must not be read in circles.
			if len(revisions) == 0 || bytes.Compare(revisions[len(revisions)-1], from) < 0 {
				break
			}
			from = append(bytes.Clone(revisions[len(revisions)-1]), 0)
		}
	}
}

// hashOfKey hashes the key of an mvccpb.KeyValue, which is its first field.
func hashOfKey(record []byte) uint64 {
	if _, _, n := protowire.ConsumeField(record); n > 0 {
		record = record[:n]
	}
	return xxhash.Sum64(record)
}

func hashPair(key, value []byte) uint64 {
	var h xxhash.Digest
	h.ResetWithSeed(xxhash.Sum64(key))
	_, _ = h.Write(value) // a hash never fails
	return h.Sum64()
}

// sum hashes what describe says of each record of a small bucket, in any order. A record that
// cannot be decoded is hashed as it is.
func (f *Frozen) sum(bucket backend.Bucket, describe func([]byte) ([]byte, error)) (sum uint64) {
	records := map[string][]byte{}
	_ = f.tx.UnsafeForEach(bucket, func(key, record []byte) error { // it fails only if this does
		records[string(key)] = record
		return nil
	})
	for key, record := range records {
		if text, err := describe(record); err == nil {
			record = text
		}
		sum += hashPair([]byte(key), record)
	}
	return sum
}

// highestMinTTL is the most, in seconds, that a member of etcd raises a short TTL to: one and a
// half of its own election timeouts.
const highestMinTTL = 75

// describeLease leaves out the remaining time, which only some members note.
func describeLease(record []byte) ([]byte, error) {
	var l leasepb.Lease
	err := proto.Unmarshal(record, &l)
	return fmt.Append(nil, l.ID, max(l.TTL, highestMinTTL)), err
}

// describeUser leaves out the password, which each member of etcd 3.4 salts by itself.
func describeUser(record []byte) ([]byte, error) {
	var u authpb.User
	err := Unmarshal(record, &u)
	slices.Sort(u.Roles)
	return fmt.Appendf(nil, "user %x %x %t", u.Name, u.Roles, u.GetOptions().GetNoPassword()), err
}

// describeRole sorts the permissions: etcd leaves those for one key in any order.
func describeRole(record []byte) ([]byte, error) {
	var r authpb.Role
	err := proto.Unmarshal(record, &r)
	var permissions []string
	for _, p := range r.KeyPermission {
		permissions = append(permissions, fmt.Sprintf("%d:%x:%x", p.PermType, p.Key, p.RangeEnd))
	}
	slices.Sort(permissions)
	return fmt.Appendf(nil, "role %x %s", r.Name, permissions), err
}

// Fingerprint returns a number that changes when a client changes a key, a lease, a user or a role
// in this database. It reads no keys, so it cannot compare two members: Digest does that. It is 0
// both for an unused database and for none. A damaged one has none, so that no scheduled backup of
// it takes the place of a good one.
func (f *Frozen) Fingerprint() (sum uint64, err error) {
	if f.tx == nil {
		return 0, nil
	}
	if f.damage != nil {
		return 0, f.damage
	}
	whole := func(record []byte) ([]byte, error) { return record, nil }
	err = withDamage(f.db.path, func() error {
		sum = f.sum(schema.Lease, describeLease) + f.sum(schema.AuthUsers, whole) + f.sum(schema.AuthRoles, whole)
		if enabled := valueIn(f.tx, schema.Auth, schema.AuthEnabledKeyName); len(enabled) == 1 {
			sum += uint64(enabled[0])
		}
		return nil
	})
	if f.revision > FirstRevision {
		sum += xxhash.Sum64(fmt.Append(nil, f.revision))
	}
	return sum, err
}

// KeyHash is etcd's hash of the keys from one revision up to another.
type KeyHash struct {
	Hash                uint32
	Compacted, Revision int64
	Latest              int64 // the revision of the database
}

// HashKeys hashes the keys up to a revision, or up to the latest if that is 0. Any goroutine may call it.
//
// If no key is alive, mvcc's hash covers whatever a compaction has not removed yet. Such a hash cannot
// be compared. The error is then mvcc.ErrFutureRev, which etcd takes for a member that is slow.
func (d *Database) HashKeys(revision int64) (KeyHash, error) {
	if !d.IsOpen() {
		return KeyHash{}, mvcc.ErrFutureRev
	}
	var finished int64
	d.withFile(func(b backend.Backend) { finished = finishedCompaction(b) })
	found, latest, err := d.kv.HashStorage().HashByRev(revision)
	if err == nil && finished < found.CompactRevision {
		alive, err := d.kv.Range(context.Background(), []byte{0}, []byte{}, mvcc.RangeOptions{Rev: found.Revision, Limit: 1})
		if err != nil || len(alive.KVs) == 0 {
			return KeyHash{}, mvcc.ErrFutureRev
		}
	}
	return KeyHash{Hash: found.Hash, Compacted: found.CompactRevision, Revision: found.Revision, Latest: latest}, err
}

// Hash is etcd's hash of the whole file.
func (rd *Reader) Hash() (sum uint32, err error) {
	if !rd.db.IsOpen() {
		return HashOfNone, nil
	}
	rd.db.withFile(func(b backend.Backend) {
		b.ForceCommit() // the hash covers only what is committed
		sum, err = b.Hash(schema.DefaultIgnores)
	})
	return sum, err
}
