//go:build long

package law

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/must"
)

// plant gives each leaf a new secret value in both APIs, followed by some padding. It also adds keys
// with secret names. A shared key ends up with the value of the API that comes second.
func (r *root) plant(padding int) {
	first := pick(r.dice, v2, v3)
	for _, a := range []api{first, first.other()} {
		values := map[string]string{}
		for _, key := range leaves {
			values[key] = r.newSecret(a, key) + strings.Repeat(".", padding)
		}
		for range len(directories) / 2 {
			key := path.Join(pick(r.dice, directories...), r.nextSecret())
			values[key] = r.newSecret(a, key)
		}
		put := [...]func(map[string]string) bool{v2: r.putV2, v3: r.putV3}[a]
		if put(values) {
			continue
		}
		r.clear() // a client has put a key in the place of a directory, or the reverse
		if !put(values) {
			r.t.Fatalf("root cannot plant in %v", a)
		}
	}
}

func (r *root) nextSecret() string { return fmt.Sprintf(secretFormat, len(r.secrets)) }

func (r *root) newSecret(a api, key string) string {
	text := r.nextSecret()
	r.secrets[text] = secret{a, key, r.epoch()}
	return text
}

func (r *root) putV2(values map[string]string) bool {
	var ops []map[string]string
	for _, key := range slices.Sorted(maps.Keys(values)) {
		ops = append(ops, map[string]string{"method": "PUT", "key": key, "value": values[key]})
	}
	_, ok := r.try(r.leader, "POST", "/v2/txn", inJSON(map[string]any{"ops": ops}))
	return ok
}

// putV3 attaches a new lease to the keys of one directory.
func (r *root) putV3(values map[string]string) bool {
	r.leases++
	// If the grant fails, a client has taken the ID, and the lease exists all the same.
	_, _ = r.lease.LeaseGrant(r.context(), &pb.LeaseGrantRequest{ID: r.leases, TTL: longTTL})
	leased, txn := pick(r.dice, directories...), &pb.TxnRequest{}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		put := &pb.PutRequest{Key: []byte(key), Value: []byte(values[key])}
		if path.Dir(key) == leased {
			put.Lease = r.leases
		}
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
	}
	_, err := r.kv.Txn(r.context(), txn)
	return err == nil
}

// clear deletes the tree in both APIs.
func (r *root) clear() {
	for _, dir := range directories {
		r.try(r.leader, "DELETE", "/v2/keys"+dir+"?recursive=true", "")
	}
	everything := &pb.DeleteRangeRequest{Key: []byte("/"), RangeEnd: []byte(toLastKey)}
	must.Return(r.t)(r.kv.DeleteRange(r.context(), everything))
}
