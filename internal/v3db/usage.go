package v3db

import (
	"context"
	"slices"

	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// Usage is how full the database is.
type Usage struct {
	Bytes  int64 // in use, as of the last commit of the file
	Quota  int64 // 0: there is none
	Leases int64
	// Alarms are the kinds of those that a client or an etcd has raised, such as "NOSPACE".
	Alarms []string
}

// Usage waits for no commit and no entry. Any goroutine may call it.
func (d *Database) Usage() Usage {
	u := Usage{Bytes: d.Size(), Quota: d.options.QuotaBytes, Leases: d.lessor.count.Load()}
	for _, a := range d.Alarms() { // sorted by kind
		u.Alarms = append(u.Alarms, a.Alarm.String())
	}
	u.Alarms = slices.Compact(u.Alarms)
	return u
}

// IsUsed reports whether the database is open and has a lease, or ever had a key, a user or a role.
// Any goroutine may call it.
func (d *Database) IsUsed() bool {
	const firstAuthRevision = 1
	return d.IsOpen() && (d.Revision() > FirstRevision || d.lessor.count.Load() > 0 || d.Users().Revision() > firstAuthRevision)
}

// HasKeys reports whether any key exists now outside some directories, which must not overlap. Any
// goroutine may call it.
func (d *Database) HasKeys(outside ...string) bool {
	tx := d.KV().Read(mvcc.ConcurrentReadTxMode, traceutil.TODO())
	defer tx.End()
	count := func(from, end string) int {
		found, _ := tx.Range(context.Background(), []byte(from), []byte(end), mvcc.RangeOptions{CountOnly: true})
		return found.Count // a count at the latest revision cannot fail
	}
	keys := count("\x00", "")
	for _, dir := range outside {
		keys -= count(dir+"/", dir+"0")
	}
	return keys > 0
}

// Sizes returns that of the file, and how much of it is in use.
func (rd *Reader) Sizes() (file, inUse int64) {
	if !rd.db.IsOpen() {
		return emptySize, emptySize
	}
	return rd.db.backend().Size(), rd.db.Size()
}
