package v3db

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"pando/snapshot/boltfile"
)

// Summary describes a database that no server has open.
type Summary struct {
	Index                uint64 // of the last log entry in it
	ClusterVersion       string // "" unless an etcd wrote one
	Bytes                int64  // without what the file has reserved for growth
	Revision             int64
	Leases, Users, Roles int
	AuthEnabled          bool
	Records              int    // in all buckets
	Hash                 uint32 // of those, as `etcdctl snapshot status` prints it
}

// Survey verifies and describes a database. visit gets each present key and the size
// of its value; all keys are held in memory for that. With ErrChecksum the description is complete.
func Survey(file string, visit func(key string, size int)) (s Summary, err error) {
	var damage error
	if s.Index, damage = IndexOf(file); IgnoreChecksum(damage) != nil {
		return s, damage
	}
	err = transactFile(file, false, func(tx *bolt.Tx) error {
		s.ClusterVersion = string(storedValue(tx, schema.Cluster, schema.ClusterClusterVersionKeyName))
		s.Bytes, s.Revision = tx.Size(), storedRevision(tx)
		s.Leases = storedCount(tx, schema.Lease)
		s.Users, s.Roles = storedCount(tx, schema.AuthUsers), storedCount(tx, schema.AuthRoles)
		s.AuthEnabled = bytes.Equal(storedValue(tx, schema.Auth, schema.AuthEnabledKeyName), []byte{1})
		return errors.Join(s.hashRecords(tx), visitPresent(tx, func(kv *mvccpb.KeyValue) {
			visit(string(kv.Key), len(kv.Value))
		}))
	})
	return s, cmp.Or(err, damage)
}

// HasUsers reports whether a database that nobody has open has any user.
func HasUsers(file string) (has bool, err error) {
	err = transactFile(file, false, func(tx *bolt.Tx) error {
		has = storedCount(tx, schema.AuthUsers) > 0
		return nil
	})
	return has, err
}

// RevisionOf returns the revision of a verified database that nobody has open.
func RevisionOf(file string) (revision uint64, err error) {
	err = transactFile(file, false, func(tx *bolt.Tx) error {
		revision = uint64(storedRevision(tx))
		return nil
	})
	return revision, err
}

func (s *Summary) hashRecords(tx *bolt.Tx) error {
	castagnoli := crc32.MakeTable(crc32.Castagnoli)
	add := func(data []byte) { s.Hash = crc32.Update(s.Hash, castagnoli, data) }
	return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
		add(name)
		return b.ForEach(func(key, value []byte) error {
			add(key)
			add(value)
			s.Records++
			return nil
		})
	})
}

// VisitKeys verifies a database, and calls visit for each present key, in no particular order.
func VisitKeys(file string, visit func(key, value string, leased bool)) error {
	if _, err := IndexOf(file); err != nil {
		return err
	}
	return transactFile(file, false, func(tx *bolt.Tx) error {
		return visitPresent(tx, func(kv *mvccpb.KeyValue) { visit(string(kv.Key), string(kv.Value), kv.Lease != 0) })
	})
}

// visitPresent goes back through the revisions: the first one that it meets of a key is the latest.
func visitPresent(tx *bolt.Tx, visit func(*mvccpb.KeyValue)) error {
	keys := tx.Bucket(schema.Key.Name())
	if keys == nil {
		return errors.New("it is a bbolt file, but not one of etcd")
	}
	c, seen := keys.Cursor(), map[string]bool{}
	for revision, record := c.Last(); revision != nil; revision, record = c.Prev() {
		var kv mvccpb.KeyValue
		if err := proto.Unmarshal(record, &kv); err != nil {
			return fmt.Errorf("a key of the v3 API is damaged: %w", err)
		}
		key := string(kv.Key)
		if !seen[key] && kv.CreateRevision != 0 { // a tombstone has the key alone
			visit(&kv)
		}
		seen[key] = true
	}
	return nil
}

// BumpRevision durably raises the revision of a database by n. All earlier revisions then count as
// compacted; the next compaction frees their room.
func BumpRevision(file string, n uint64) error {
	return transactFile(file, true, func(tx *bolt.Tx) error {
		const limit = math.MaxInt64 / 2
		now := storedRevision(tx)
		if n > limit || now > limit-int64(n) {
			return fmt.Errorf("revision %d of the v3 API cannot be raised by %d", now, n)
		}
		meta, err := tx.CreateBucketIfNotExists(schema.Meta.Name())
		if err != nil {
			return err
		}
		to := mvcc.RevToBytes(mvcc.Revision{Main: now + int64(n)}, mvcc.NewRevBytes())
		return errors.Join(meta.Put(schema.ScheduledCompactKeyName, to), meta.Put(schema.FinishedCompactKeyName, to))
	})
}

// CreateEmpty durably makes a database without keys, for a log that begins at that index and term.
func CreateEmpty(file string, index, term uint64) error {
	if err := createEmpty(file); err != nil {
		return err
	}
	return Detach(file, index, term)
}

// Detach durably makes a database the beginning of a new log, at that index and term. It forgets the
// members, alarms and shared writes of its old cluster.
func Detach(file string, index, term uint64) error {
	return transactFile(file, true, func(tx *bolt.Tx) error {
		meta, err := tx.CreateBucketIfNotExists(schema.Meta.Name())
		if err != nil {
			return err
		}
		for _, b := range []backend.Bucket{schema.Members, schema.MembersRemoved, schema.Alarm, records{}} {
			if tx.Bucket(b.Name()) != nil {
				err = errors.Join(err, tx.DeleteBucket(b.Name()))
			}
		}
		return errors.Join(err,
			meta.Put(schema.MetaConsistentIndexKeyName, binary.BigEndian.AppendUint64(nil, index)),
			meta.Put(schema.MetaTermKeyName, binary.BigEndian.AppendUint64(nil, term)))
	})
}

// Reseal durably makes the checksums of a database those of what it holds.
func Reseal(file string) error { return transactFile(file, true, func(*bolt.Tx) error { return nil }) }

// transactFile runs one transaction. A write renews the seal, so the caller has verified the file.
func transactFile(file string, write bool, do func(*bolt.Tx) error) error {
	return withDamage(file, func() error {
		db, err := bolt.Open(file, 0o600, &bolt.Options{ReadOnly: !write, NoFreelistSync: true, Timeout: time.Second})
		if err != nil {
			return notOpened(file, err)
		}
		defer db.Close() // Update has synced
		if write {
			return db.Update(func(tx *bolt.Tx) error { return cmp.Or(do(tx), boltfile.ComputeSeal(tx).Write(tx)) })
		}
		return db.View(do)
	})
}

// storedRevision is the revision at which a server would open the database. A compaction may have
// removed the last one that was written.
func storedRevision(tx *bolt.Tx) int64 {
	marks := [][]byte{
		storedValue(tx, schema.Meta, schema.ScheduledCompactKeyName),
		storedValue(tx, schema.Meta, schema.FinishedCompactKeyName),
	}
	if keys := tx.Bucket(schema.Key.Name()); keys != nil {
		last, _ := keys.Cursor().Last()
		marks = append(marks, last)
	}
	revision := int64(FirstRevision)
	for _, mark := range marks {
		if mark != nil {
			revision = max(revision, mvcc.BytesToRev(mark).Main)
		}
	}
	return revision
}

func storedValue(tx *bolt.Tx, bucket backend.Bucket, key []byte) []byte {
	if b := tx.Bucket(bucket.Name()); b != nil {
		return b.Get(key)
	}
	return nil
}

func storedCount(tx *bolt.Tx, bucket backend.Bucket) int {
	if b := tx.Bucket(bucket.Name()); b != nil {
		return b.Stats().KeyN
	}
	return 0
}
