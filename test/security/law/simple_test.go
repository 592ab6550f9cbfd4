//go:build long

package law

import (
	"fmt"
	"net/http"
	"path"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// simpleRequest writes one key that some permissions cover, or reads its present or an earlier value.
// Most random requests fail even for the user whom they claim to come from, so they seldom show that
// a server has mistaken their sender.
func simpleRequest(d draft, through api, held []grant) request {
	key, writes := pick(d.dice, leaves...), d.oneIn(3)
	if len(held) > 0 {
		g := pick(d.dice, held...)
		writes = g.write && (writes || !g.read)
		reached := slices.DeleteFunc(slices.Clone(leaves), func(key string) bool { return !g.reaches(key) })
		if len(reached) > 0 {
			key = pick(d.dice, reached...)
		}
	}
	q := [...]func(draft, string, bool) request{v2: simpleV2, v3: simpleV3}[through](d, key, writes)
	q.door, q.writes = keys, writes
	return q
}

func simpleV2(d draft, key string, writes bool) request {
	c := httpCall{method: "GET", path: "/v2/keys" + key, header: http.Header{}}
	switch {
	case writes && d.oneIn(2):
		c.method, c.path = "POST", path.Dir(c.path)+"/"
	case writes:
		c.method = "PUT"
	case d.oneIn(2):
		c.query = fmt.Sprint("wait=true&waitIndex=", 1+d.Int64N(d.index))
	}
	return request{call: c, lingers: c.query != ""}
}

func simpleV3(d draft, key string, writes bool) request {
	read := &pb.RangeRequest{Key: []byte(key), Revision: pick(d.dice, 0, 1+d.Int64N(d.revision))}
	method, route, messages := pb.KV_Range_FullMethodName, "/v3/kv/range", []proto.Message{read}
	if writes {
		method, route, messages[0] = pb.KV_Put_FullMethodName, "/v3/kv/put", &pb.PutRequest{Key: []byte(key)}
	}
	if d.oneIn(3) {
		return request{call: grpcCall{method, messages}}
	}
	return request{call: gatewayCall(d, route, messages)}
}
