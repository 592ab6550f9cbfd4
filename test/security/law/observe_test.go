//go:build long

package law

import (
	"encoding/json"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/must"
)

// entry names a key of one API, or a v2 directory that has a TTL.
type entry struct {
	api api
	key string
	dir bool
}

// state has the index or revision of each entry's last change.
type state map[entry]int64

type nodeV2 struct {
	Key, Value, Expiration string
	Dir                    bool
	ModifiedIndex          int64
	Nodes                  []nodeV2
}

// observe reads the keys of both APIs, and records a change of the mappings.
func (r *root) observe() state {
	now, values := state{}, map[string]string{}
	var listing struct{ Node nodeV2 }
	text := r.must("GET", "/v2/keys/?recursive=true&hidden=true&quorum=true", "")
	must.Succeed(r.t, json.Unmarshal([]byte(text), &listing))
	for nodes := listing.Node.Nodes; len(nodes) > 0; nodes = append(nodes[1:], nodes[0].Nodes...) {
		n := nodes[0]
		if !n.Dir || n.Expiration != "" {
			now[entry{v2, n.Key, n.Dir}] = n.ModifiedIndex
		}
		if !n.Dir {
			values[n.Key] = n.Value
		}
		r.index = max(r.index, n.ModifiedIndex)
	}
	if mapped := mappedBy(values); !slices.Equal(mapped, r.now().mapped) {
		r.record(func(next *rules) { next.mapped = mapped })
	}

	found, err := r.kv.Range(r.context(), &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte(toLastKey), KeysOnly: true})
	must.Succeed(r.t, err)
	for _, kv := range found.Kvs {
		now[entry{api: v3, key: string(kv.Key)}] = kv.ModRevision
	}
	r.revision = found.Header.Revision
	return now
}

// settings returns the users and roles of both APIs, the shares and the members, as text.
func (r *root) settings() string {
	status, err := r.auth.AuthStatus(r.context(), &pb.AuthStatusRequest{})
	must.Succeed(r.t, err)
	text := fmt.Sprintln("v3's users and roles at revision", status.AuthRevision)
	for _, route := range []string{"/v2/auth/enable", "/v2/auth/users", "/v2/auth/roles", "/v2/shares", "/v2/members"} {
		text += r.must("GET", route, "")
	}
	return text
}
