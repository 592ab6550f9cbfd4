package v3db

import (
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// Users returns the users of the database as the guard sees them. Any goroutine may use them.
func (d *Database) Users() Users { return Users{d} }

// Users implements access.UsersV3.
type Users struct{ d *Database }

// Enabled reports whether passwords are asked for. The other methods are called once it has been true.
func (u Users) Enabled() bool { return u.d.IsOpen() && u.d.auth.IsAuthEnabled() }

// Revision is the stored one. The store's own rises before readers see the change, so an old
// password could be remembered under it.
func (u Users) Revision() (revision uint64) {
	u.d.withFile(func(file backend.Backend) {
		if file == nil { // closed
			return
		}
		tx := schema.NewAuthBackend(u.d.log, file).ReadTx()
		tx.RLock()
		defer tx.RUnlock()
		revision = tx.UnsafeReadAuthRevision()
	})
	return revision
}

// IsRoot reports whether a user has the role root.
func (u Users) IsRoot(name string) bool {
	// IsAdminPermitted allows everybody while authentication is off.
	return u.d.auth.IsAdminPermitted(&auth.AuthInfo{Username: name}) == nil && u.Enabled()
}

// HasPassword checks a password.
func (u Users) HasPassword(name, password string) bool {
	_, err := u.d.auth.CheckPassword(name, password)
	return err == nil
}
