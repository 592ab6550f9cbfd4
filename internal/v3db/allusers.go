package v3db

import (
	"bytes"
	"math"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// storedRecord is a copy of a key and its value in a bucket.
type storedRecord struct{ name, value []byte }

// All returns the users and the roles of one state. A damaged record has only its name. All holds no
// lock while it decodes the records, so requests for keys do not wait for that.
func (u Users) All() (users []*authpb.User, roles []*authpb.Role) {
	var storedUsers, storedRoles []storedRecord
	u.d.withFile(func(file backend.Backend) {
		if file == nil { // v3 has not been used, or the database is closed
			return
		}
		tx := file.ConcurrentReadTx()
		tx.RLock()
		defer tx.RUnlock()
		storedUsers, storedRoles = copyBucket(tx, schema.AuthUsers), copyBucket(tx, schema.AuthRoles)
	})
	for _, r := range storedUsers {
		user := new(authpb.User)
		if Unmarshal(r.value, user) != nil {
			user = &authpb.User{Name: r.name}
		}
		users = append(users, user)
	}
	for _, r := range storedRoles {
		role := new(authpb.Role)
		if Unmarshal(r.value, role) != nil {
			role = &authpb.Role{Name: r.name}
		}
		roles = append(roles, role)
	}
	return users, roles
}

func copyBucket(tx backend.UnsafeReader, bucket backend.Bucket) (all []storedRecord) {
	_ = tx.UnsafeForEach(bucket, func(name, value []byte) error { // only this function could fail
		all = append(all, storedRecord{bytes.Clone(name), bytes.Clone(value)})
		return nil
	})
	return all
}

// Permits returns what etcd's store decides about a user's read and put of a key. It is called while
// passwords are asked for.
func (u Users) Permits(user, key string) (read, write bool) {
	who := &auth.AuthInfo{Username: user, Revision: math.MaxUint64} // no change of the rules outdates it
	return u.d.auth.IsRangePermitted(who, []byte(key), nil) == nil, u.d.auth.IsPutPermitted(who, []byte(key)) == nil
}

// PasswordHash returns the hash that is stored for a user, or "".
func (u Users) PasswordHash(name string) string { return string(u.stored(name).GetPassword()) }
