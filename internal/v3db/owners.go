package v3db

import (
	"hash/maphash"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/auth"
)

const (
	// ownerLife is for how long a token is not checked again. It is far below the shortest TTL of
	// a token, which only a check renews.
	ownerLife  = 100 * time.Millisecond
	ownerSlots = 1024
)

var ownerSeed = maphash.MakeSeed()

// owners remembers the users of tokens. etcd's check takes several allocations and a lock that all
// requests share, or a signature. Any goroutine may use it.
type owners struct {
	ended atomic.Uint64 // how often tokens have been ended
	slots [ownerSlots]atomic.Pointer[owner]
}

type owner struct {
	token           string
	who             *auth.AuthInfo
	revision, ended uint64
	checked         time.Time
}

// of returns the user of a token at a revision of users and roles. The result must not be changed.
func (o *owners) of(token string, revision uint64, check func() (*auth.AuthInfo, error)) (*auth.AuthInfo, error) {
	slot, ended := &o.slots[maphash.String(ownerSeed, token)%ownerSlots], o.ended.Load()
	if known := slot.Load(); known != nil && known.token == token && known.revision == revision &&
		known.ended == ended && time.Since(known.checked) < ownerLife {
		return known.who, nil
	}
	now := time.Now()
	who, err := check()
	if who != nil && err == nil {
		slot.Store(&owner{token, who, revision, ended, now})
	}
	return who, err
}

// forget is called after tokens have been ended. The revision does not say so: it rises before.
func (o *owners) forget() { o.ended.Add(1) }
