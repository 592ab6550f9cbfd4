package v3db

import (
	"bytes"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"
)

// userRecords is etcd's access to the stored users and roles, except that it encodes users itself.
// A user's record names roles by strings, and the library panics if one of them is not UTF-8.
type userRecords struct {
	auth.AuthBackend
	file backend.Backend
	log  *zap.Logger
	// decoded has existing users by name, because each request looks its user up. It is nil during
	// a change and empty after one.
	decoded atomic.Pointer[sync.Map]
}

func newUserRecords(log *zap.Logger, file backend.Backend) *userRecords {
	r := &userRecords{AuthBackend: schema.NewAuthBackend(log, file), file: file, log: log}
	r.decoded.Store(new(sync.Map))
	return r
}

// GetUser implements auth.AuthBackend, as the other methods do.
func (r *userRecords) GetUser(name string) *authpb.User {
	tx := r.file.ReadTx()
	tx.RLock()
	defer tx.RUnlock()
	return r.one(tx, name)
}

// GetAllUsers returns the users by name.
func (r *userRecords) GetAllUsers() []*authpb.User {
	tx := r.file.ReadTx()
	tx.RLock()
	defer tx.RUnlock()
	return r.all(tx)
}

// ReadTx returns the file's one transaction for reading.
func (r *userRecords) ReadTx() auth.AuthReadTx { return userReader{r.AuthBackend.ReadTx(), r} }

// BatchTx returns the file's one transaction for writing.
func (r *userRecords) BatchTx() auth.AuthBatchTx { return userWriter{r.AuthBackend.BatchTx(), r} }

func (r *userRecords) one(tx backend.UnsafeReader, name string) *authpb.User {
	if _, found := tx.UnsafeRange(schema.AuthUsers, []byte(name), nil, 0); len(found) > 0 {
		return r.decode([]byte(name), found[0])
	}
	return nil
}

// cached is one for a caller that holds the read lock, which keeps a change from becoming visible
// meanwhile. The result is shared, and must not be changed.
func (r *userRecords) cached(name string) *authpb.User {
	decoded := r.decoded.Load()
	if decoded != nil {
		if user, ok := decoded.Load(name); ok {
			return user.(*authpb.User)
		}
	}
	user := r.one(r.file.ReadTx(), name)
	if decoded != nil && user != nil {
		decoded.Store(name, user)
	}
	return user
}

func (r *userRecords) all(tx backend.UnsafeReader) (users []*authpb.User) {
	_ = tx.UnsafeForEach(schema.AuthUsers, func(name, record []byte) error { // only this could fail
		users = append(users, r.decode(name, record))
		return nil
	})
	return users
}

// decode reads a user's record. A damaged one is a user without a password and without roles.
func (r *userRecords) decode(name, record []byte) *authpb.User {
	user := &authpb.User{}
	if err := Unmarshal(record, user); err != nil {
		r.log.Error("the record of a user is damaged", zap.ByteString("user", name), zap.Error(err))
		return &authpb.User{Name: bytes.Clone(name)}
	}
	return user
}

type userReader struct {
	auth.AuthReadTx
	r *userRecords
}

// UnsafeGetUser implements auth.AuthReadTx, as the other methods do.
func (t userReader) UnsafeGetUser(name string) *authpb.User { return t.r.cached(name) }
func (t userReader) UnsafeGetAllUsers() []*authpb.User      { return t.r.all(t.r.file.ReadTx()) }

type userWriter struct {
	auth.AuthBatchTx
	r *userRecords
}

// UnsafeGetUser implements auth.AuthBatchTx, as the other methods do.
func (t userWriter) UnsafeGetUser(name string) *authpb.User { return t.r.one(t.r.file.BatchTx(), name) }
func (t userWriter) UnsafeGetAllUsers() []*authpb.User      { return t.r.all(t.r.file.BatchTx()) }
func (t userWriter) UnsafePutUser(user *authpb.User) {
	record, _ := Marshal(user) // only its strings could be refused
	t.r.file.BatchTx().UnsafePut(schema.AuthUsers, user.Name, record)
}

// Lock begins a change.
func (t userWriter) Lock() {
	t.AuthBatchTx.Lock()
	t.r.decoded.Store(nil)
}

// Unlock makes the change visible to readers.
func (t userWriter) Unlock() {
	t.AuthBatchTx.Unlock()
	t.r.decoded.Store(new(sync.Map))
}
