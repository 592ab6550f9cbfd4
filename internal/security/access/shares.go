package access

import (
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/store"
)

// Shares are the shared directories, such as "/service". One whose share etcd has ended stays among
// them until a root ends it too, because both APIs still have its keys.
type Shares []string

// ClassOfPath returns Shared if a v2 request for a clean key reaches a share, and Keys otherwise.
// subtree says that the request reads, or may remove, what is below the key.
func (s Shares) ClassOfPath(key string, subtree bool) Class {
	key = strings.TrimSuffix(key, "/")
	for _, dir := range s {
		if within(key, dir) || subtree && within(dir, key) {
			return Shared
		}
	}
	return Keys
}

func within(key, dir string) bool {
	rest, ok := strings.CutPrefix(key, dir)
	return ok && (rest == "" || rest[0] == '/')
}

// Overlap reports whether a range of the v3 API has room for a shared key. An empty end stands for
// the key alone, and a zero byte for all keys from there on.
func (s Shares) Overlap(key, end []byte) bool {
	for _, dir := range s {
		first, beyond := dir+"/", dir+"0"
		if string(key) < beyond && (string(key) >= first || string(end) > first || string(end) == "\x00") {
			return true
		}
	}
	return false
}

// ReachedBy reports whether a message of the v3 API reads or changes shared keys. keysOf returns
// the keys of a lease. Locks and elections are checked by the requests that they make.
func (s Shares) ReachedBy(message any, keysOf func(lease int64) []string) bool {
	leased := func(id int64) bool {
		return slices.ContainsFunc(keysOf(id), func(key string) bool { return s.Overlap([]byte(key), nil) })
	}
	switch m := message.(type) {
	case ranged:
		return s.Overlap(m.GetKey(), m.GetRangeEnd())
	case *pb.PutRequest:
		return s.Overlap(m.GetKey(), nil)
	case *pb.TxnRequest:
		return s.reachedByTxn(m)
	case *pb.LeaseRevokeRequest:
		return leased(m.ID)
	case *pb.LeaseKeepAliveRequest:
		return leased(m.ID)
	case *pb.LeaseTimeToLiveRequest:
		return m.Keys && leased(m.ID)
	case *pb.LeaseTimeToLiveResponse:
		return slices.ContainsFunc(m.Keys, func(key []byte) bool { return s.Overlap(key, nil) })
	case *pb.SnapshotRequest, *pb.SnapshotResponse, *pb.HashRequest, *pb.HashKVRequest:
		return len(s) > 0
	}
	return false
}

// ranged is a range, a deletion, a comparison or a watch.
type ranged interface {
	GetKey() []byte
	GetRangeEnd() []byte
}

// reachedByTxn looks at both branches: which one is taken is not known yet.
func (s Shares) reachedByTxn(t *pb.TxnRequest) bool {
	if t == nil {
		return false
	}
	in := func(r ranged) bool { return s.Overlap(r.GetKey(), r.GetRangeEnd()) }
	reaches := func(op *pb.RequestOp) bool {
		return in(op.GetRequestRange()) || in(op.GetRequestDeleteRange()) ||
			s.Overlap(op.GetRequestPut().GetKey(), nil) || s.reachedByTxn(op.GetRequestTxn())
	}
	return slices.ContainsFunc(t.Compare, func(c *pb.Compare) bool { return in(c) }) ||
		slices.ContainsFunc(t.Success, reaches) || slices.ContainsFunc(t.Failure, reaches)
}

// HidesFromV2 reports whether a v2 client without a login must not see a key, because v3's
// passwords protect it.
func (s State) HidesFromV2(key string, subtree bool) bool {
	return s.Need(V2, s.ClassOfPath(key, subtree)).Login()
}

// Exposes says how the end of a share would open an API's copy to clients that the share keeps out,
// and what to do instead. It returns "" if it would not. An API that is off counts as one that is
// served, because it can be switched on.
func (g *Guard) Exposes(v *store.View, dir string, copyIn API) string {
	const open = "%[1]s has no passwords, so everybody could read its copy of %[3]s. Switch them on, " +
		"or end the share with --keep %[2]s (keep=%[2]s), which removes that copy"
	switch p := (Passwords{V2: v.AuthEnabled(), V3: g.passwordsV3()}); {
	case copyIn == V3 && p.V2 && !p.V3:
		return fmt.Sprintf(open, "v3", "v2", dir)
	case copyIn == V2 && p.V3 && !p.V2:
		return fmt.Sprintf(open, "v2", "v3", dir)
	case copyIn == V2 && p.V3 && g.o.V2.GuestReaches(v, dir):
		return "the role guest would open v2's copy of " + dir + " to everybody. Take that right from guest, " +
			"or end the share with --keep v3 (keep=v3), which removes that copy"
	}
	return ""
}
