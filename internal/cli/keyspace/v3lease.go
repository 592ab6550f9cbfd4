package keyspace

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
)

// maxLeases is how many leases a read or a write remembers. It forgets them all when there are more.
const maxLeases = 100_000

func setTTL(n *client.Node, ttl int64) {
	if ttl > 0 {
		end := time.Now().Add(time.Duration(ttl) * time.Second).UTC()
		n.TTL, n.Expiration = ttl, &end
	}
}

// TimeToLive asks about a lease. The TTL is negative if it is gone.
func (v *V3) TimeToLive(ctx context.Context, id int64) (*pb.LeaseTimeToLiveResponse, error) {
	return v.leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: id})
}

// ttlCache has the seconds that were left of leases when they were first asked about.
type ttlCache map[int64]int64

// fill gives a node the TTL of its lease. A lease that has just ended counts as one second, never as none.
func (c *ttlCache) fill(ctx context.Context, v *V3, n *client.Node) error {
	if n.Lease == 0 {
		return nil
	}
	if (*c)[n.Lease] == 0 {
		lease, err := v.TimeToLive(ctx, n.Lease)
		if err != nil {
			return err
		}
		if *c == nil || len(*c) >= maxLeases {
			*c = ttlCache{}
		}
		(*c)[n.Lease] = max(1, lease.TTL)
	}
	setTTL(n, (*c)[n.Lease])
	return nil
}

// ErrExpired says that a key need not be written, because its lease has ended where it comes from.
var ErrExpired = errors.New("the lease has ended")

// Leaser chooses the leases of the keys that are written.
type Leaser interface {
	// LeaseFor returns 0 for a permanent key.
	LeaseFor(ctx context.Context, n *client.Node) (int64, error)
	// Forget is called when the lease that was chosen for a node has ended. It reports whether
	// LeaseFor is to be asked again.
	Forget(n *client.Node) bool
}

// sameLeases leaves keys with their lease, so that a copy lives exactly as long as its original.
// It holds the leases that have ended meanwhile, whose keys are not copied.
type sameLeases map[int64]bool

func (ended sameLeases) LeaseFor(_ context.Context, n *client.Node) (int64, error) {
	if ended[n.Lease] {
		return 0, ErrExpired
	}
	return n.Lease, nil
}

func (ended sameLeases) Forget(n *client.Node) bool {
	ended[n.Lease] = true
	return true
}

// newLeases grants one lease for all keys that had the same lease, or without one the same TTL.
type newLeases struct {
	v       *V3
	granted map[origin]int64
	unknown int // leases that come without a TTL, and that this cluster does not have
}

type origin struct{ lease, ttl int64 }

func (l *newLeases) LeaseFor(ctx context.Context, n *client.Node) (int64, error) {
	from := origin{n.Lease, max(n.TTL, 0)}
	id, known := l.granted[from]
	switch {
	case known || from == origin{}:
		return id, nil
	case from.ttl > 0:
		lease, err := l.v.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: n.TTL})
		if err != nil {
			return 0, err
		}
		id = lease.ID
	default: // etcdctl prints only the ID
		lease, err := l.v.TimeToLive(ctx, n.Lease)
		if err != nil {
			return 0, err
		}
		if id = n.Lease; lease.TTL < 0 {
			id = 0
			l.unknown++
		}
	}
	if len(l.granted) >= maxLeases {
		clear(l.granted)
	}
	l.granted[from] = id
	return id, nil
}

func (l *newLeases) Forget(n *client.Node) bool {
	delete(l.granted, origin{n.Lease, n.TTL})
	return n.TTL > 0
}

func (l *newLeases) warnOfUnknown() {
	if l.unknown > 0 {
		l.v.warn(fmt.Sprintf("%d leases have no TTL in the file and do not exist here: "+
			"their keys are now permanent. pando export --v3 keeps TTLs.", l.unknown))
	}
}
