//go:build long

package lives

import (
	"errors"
	"fmt"
	"net/http"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func (l *life) write() { l.awaitWrites(snapshotCount) }

// renewDirectory gives an existing directory a TTL, which etcd 3.5 can neither do nor replay.
func (l *life) renewDirectory() {
	l.ask("a directory's TTL", func(m *member) error {
		_, err := m.node(http.MethodPut, dirV2, "dir", "true", "prevExist", "true", "ttl", fmt.Sprint(longTTL))
		return err
	})
}

func (l *life) grantLease() {
	l.model.lease++
	l.ask("a lease", func(m *member) error {
		_, err := m.LeaseGrant(l.ctx, &pb.LeaseGrantRequest{ID: l.model.lease, TTL: longTTL})
		return ignore(err, rpctypes.ErrGRPCLeaseExist)
	})
}

// replaceLease revokes the writers' lease, which deletes its keys, and grants another.
func (l *life) replaceLease() {
	l.stopWriters()
	l.ask("to revoke the lease", func(m *member) error {
		_, err := m.LeaseRevoke(l.ctx, &pb.LeaseRevokeRequest{ID: l.model.lease})
		return ignore(err, rpctypes.ErrGRPCLeaseNotFound)
	})
	l.model.revokeLease()
	l.grantLease()
}

// expire writes keys with a short TTL or lease, may kill members, and waits until the keys are gone.
// The model never holds them, so the check finds any copy that stays behind.
func (l *life) expire() {
	key := func(a api) string { return fmt.Sprintf("%s/expiring-%v", dirBoth, a) }
	for _, a := range apis {
		l.ask("a key that expires", func(m *member) error { return m.putExpiring(a, key(a)) })
	}
	if l.coin() {
		l.killOne()
	}
	for _, a := range apis {
		l.ask(key(a)+" to expire", func(m *member) error {
			found, err := m.list(a, dirBoth)
			if _, there := found.keys[key(a)]; there {
				return errors.New("it is still there")
			}
			return err
		})
	}
}

func (m *member) putExpiring(a api, key string) error {
	if a == v2 {
		_, err := m.node(http.MethodPut, key, "value", "brief", "ttl", "1")
		return err
	}
	lease, err := m.LeaseGrant(m.ctx, &pb.LeaseGrantRequest{TTL: 2})
	if err == nil {
		_, err = m.KVClient.Put(m.ctx, &pb.PutRequest{Key: []byte(key), Value: []byte("brief"), Lease: lease.ID})
	}
	return err
}

// compact drops the v3 history, and may defragment one member.
func (l *life) compact() {
	l.ask("the revision", func(m *member) error {
		r, err := m.Range(l.ctx, below(dirV3))
		l.model.compacted = r.GetHeader().GetRevision()
		return err
	})
	l.awaitWatchAt(l.model.compacted)
	l.ask("to compact", func(m *member) error {
		_, err := m.Compact(l.ctx, &pb.CompactionRequest{Revision: l.model.compacted})
		return ignore(err, rpctypes.ErrGRPCCompacted)
	})
	if l.coin() {
		l.note("and defragment")
		l.ask("to defragment", func(m *member) error {
			_, err := m.Defragment(l.ctx, &pb.DefragmentRequest{})
			return err
		})
	}
}

// switchShare shares the directory that both APIs write to, or ends its share.
func (l *life) switchShare() {
	l.stopWriters()
	l.startWriters(dirV2, dirV3)
	d, keep := l.model.dirs[dirBoth], pick(l.random, apis)
	if d.shared {
		l.endShare()
		return
	}
	l.ask("to share", func(m *member) error {
		_, err := m.request(http.MethodPut, fmt.Sprintf("/v2/shares%s?keep=%v", dirBoth, keep), "")
		switch {
		case refused(err) && l.model.protected[v2] != l.model.protected[v3]:
			l.note("refused: only one API has passwords")
		case ignore(err, errPrecondition) == nil:
			l.note("the share begins with the keys of %v", keep)
			d.share(keep)
		default:
			return err
		}
		return nil
	})
}
