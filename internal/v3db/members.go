package v3db

import (
	"bytes"
	"encoding/json"
	"slices"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"

	"pando/store"
)

// SaveMembers writes the members as of an entry into the database, unless it is closed or further
// ahead. Pando reads them from the v2 tree, but etcd 3.6 and later read them here. They become
// durable with the next commit, together with the index. Whoever applies the log calls it.
func (d *Database) SaveMembers(index, term uint64, members []store.Member, removed []uint64, conf *raftpb.ConfState) {
	if !d.IsOpen() || index < d.index.ConsistentIndex() {
		return
	}
	present, gone := map[string][]byte{}, map[string][]byte{}
	for _, m := range members {
		id := types.ID(m.ID)
		present[id.String()], _ = json.Marshal(membership.Member{ // strings and numbers
			ID:             id,
			RaftAttributes: membership.RaftAttributes{PeerURLs: m.PeerURLs, IsLearner: slices.Contains(conf.GetLearners(), m.ID)},
			Attributes:     membership.Attributes{Name: m.Name, ClientURLs: m.ClientURLs},
		})
	}
	for _, id := range removed {
		gone[types.ID(id).String()] = []byte("removed")
	}
	tx := d.backend().BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	d.index.SetConsistentIndex(index, term)
	replaceBucket(tx, schema.Members, present)
	replaceBucket(tx, schema.MembersRemoved, gone)
	schema.MustUnsafeSaveConfStateToBackend(d.log, tx, conf)
}

// replaceBucket makes content all that a bucket has. The transaction is locked.
func replaceBucket(tx backend.BatchTx, bucket backend.Bucket, content map[string][]byte) {
	tx.UnsafeCreateBucket(bucket)
	var stale [][]byte
	_ = tx.UnsafeForEach(bucket, func(key, _ []byte) error {
		if content[string(key)] == nil {
			stale = append(stale, slices.Clone(key))
		}
		return nil
	})
	for _, key := range stale {
		tx.UnsafeDelete(bucket, key)
	}
	for key, value := range content {
		tx.UnsafePut(bucket, []byte(key), value)
	}
}

// EtcdVersion is the cluster version that etcd last stored in the database, "" if it never ran on it.
// Any goroutine may call it.
func (d *Database) EtcdVersion() string {
	version, _ := d.etcdVersion.Load().(string)
	return version
}

// readEtcdVersion is called for each file that is opened. Pando never changes that record.
func (d *Database) readEtcdVersion() {
	tx := d.backend().ReadTx()
	tx.RLock()
	defer tx.RUnlock()
	d.etcdVersion.Store(string(valueIn(tx, schema.Cluster, schema.ClusterClusterVersionKeyName)))
}

// StoredMembers reads the members from a database that no server has open, and whether its
// authentication is on. A learner has the role of a standby.
func StoredMembers(file string) (members []store.Member, auth bool, err error) {
	err = transactFile(file, false, func(tx *bolt.Tx) error {
		if err := checkPages(file, tx); err != nil {
			return err
		}
		auth = bytes.Equal(storedValue(tx, schema.Auth, schema.AuthEnabledKeyName), []byte{1})
		bucket := tx.Bucket(schema.Members.Name())
		if bucket == nil {
			return nil
		}
		return bucket.ForEach(func(_, record []byte) error {
			var m membership.Member
			if err := json.Unmarshal(record, &m); err != nil {
				return err
			}
			member := store.Member{ID: uint64(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs}
			if m.IsLearner {
				member.Role = store.RoleStandby
			}
			members = append(members, member)
			return nil
		})
	})
	return members, auth, err
}
