package backup

import (
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/store"
)

// keyFilter finds the entries that may write a key or what is below it. It sees the log in order.
type keyFilter struct {
	key    string         // as it was given
	leases map[int64]bool // that such keys were put with
}

func within(key, dir string) bool {
	dir = "/" + strings.Trim(dir, "/")
	return key == dir || strings.HasPrefix(key, strings.TrimSuffix(dir, "/")+"/")
}

// path is the key as the v2 API reads it.
func (f *keyFilter) path() string { return "/" + strings.Trim(f.key, "/") }

func (f *keyFilter) matchesV2(c *store.Command) bool {
	key := c.Path
	if within(key, "/1") {
		key = strings.TrimPrefix(key, "/1")
	}
	return within(key, f.key) || c.Method == store.MethodDelete && c.Recursive && within(f.path(), key)
}

func (f *keyFilter) matchesV3(r *pb.InternalRaftRequest) bool {
	if r.LeaseRevoke != nil {
		return f.leases[r.LeaseRevoke.ID]
	}
	return f.writes(r.Put, r.DeleteRange, r.Txn)
}

// writes looks at the one of its arguments that is not nil. Both branches of a transaction count: the
// log does not say which was taken.
func (f *keyFilter) writes(put *pb.PutRequest, del *pb.DeleteRangeRequest, txn *pb.TxnRequest) bool {
	found := del != nil && f.overlaps(string(del.Key), string(del.RangeEnd))
	if put != nil && f.overlaps(string(put.Key), "") {
		found, f.leases[put.Lease] = true, true
	}
	for _, op := range slices.Concat(txn.GetSuccess(), txn.GetFailure()) {
		found = f.writes(op.GetRequestPut(), op.GetRequestDeleteRange(), op.GetRequestTxn()) || found
	}
	return found
}

// overlaps takes a range as requests have it: an end of "" means one key, and "\x00" all from there on.
func (f *keyFilter) overlaps(from, end string) bool {
	if end == "" {
		end = from + "\x00"
	}
	meets := func(low, high string) bool { return from < high && (end == "\x00" || max(from, low) < end) }
	return slices.ContainsFunc([]string{f.key, f.path()}, func(key string) bool {
		dir := strings.TrimSuffix(key, "/")
		return meets(key, key+"\x00") || meets(dir+"/", dir+"0") // 0 follows /
	})
}
