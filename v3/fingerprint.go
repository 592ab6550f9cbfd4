package v3

import (
	"fmt"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// Fingerprint returns a number that changes when a client changes a key, a lease, a user or a role
// in this database. It reads no keys, so it cannot compare two members: Digest does that. It is 0
// both for an unused database and for none.
func (f *Frozen) Fingerprint() (sum uint64, err error) {
	if f.tx == nil {
		return 0, nil
	}
	whole := func(record []byte) ([]byte, error) { return record, nil }
	err = withDamage(f.db.path, func() error {
		sum = f.sum(schema.Lease, describeLease) + f.sum(schema.AuthUsers, whole) + f.sum(schema.AuthRoles, whole)
		if enabled := f.value(schema.Auth, schema.AuthEnabledKeyName); len(enabled) == 1 {
			sum += uint64(enabled[0])
		}
		return nil
	})
	if f.revision > firstRevision {
		sum += xxhash.Sum64(fmt.Append(nil, f.revision))
	}
	return sum, err
}
