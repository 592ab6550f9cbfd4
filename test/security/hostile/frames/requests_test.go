//go:build long

package frames

import (
	"bytes"
	"encoding/binary"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// request is a valid request. Only its frames are wrong.
type request struct {
	method, path, contentType string
	body                      []byte
}

// headers returns pairs of names and values.
func (r request) headers() []string {
	return []string{":method", r.method, ":scheme", "http", ":authority", "127.0.0.1", ":path", r.path, "content-type", r.contentType}
}

// libraryAgent is the header by which the server knows a gRPC library.
var libraryAgent = []string{"user-agent", "grpc-frames"}

func encodeHeaders(pairs []string) []byte {
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for i := 0; i < len(pairs); i += 2 {
		_ = encoder.WriteField(hpack.HeaderField{Name: pairs[i], Value: pairs[i+1]}) // to memory
	}
	return block.Bytes()
}

// The value of bigKey is longer than HTTP/2's first window.
const (
	bigKey   = "big"
	bigBytes = 100 << 10
)

// calls has unary calls and streams, with short and long messages in both directions.
var calls = []struct {
	rpc, json string
	message   proto.Message
}{
	{pb.KV_Range_FullMethodName, "/v3/kv/range", &pb.RangeRequest{Key: []byte(bigKey)}},
	{pb.KV_Put_FullMethodName, "/v3/kv/put", &pb.PutRequest{Key: []byte("k")}},
	{pb.KV_Put_FullMethodName, "/v3/kv/put", &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 20<<10)}},
	{pb.Watch_Watch_FullMethodName, "/v3/watch", &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(bigKey), StartRevision: 1},
	}}},
	{pb.Lease_LeaseKeepAlive_FullMethodName, "/v3/lease/keepalive", &pb.LeaseKeepAliveRequest{ID: 1}},
	{pb.Maintenance_Status_FullMethodName, "/v3/maintenance/status", &pb.StatusRequest{}},
	{pb.Maintenance_Snapshot_FullMethodName, "/v3/maintenance/snapshot", &pb.SnapshotRequest{}},
	{"/etcdserverpb.KV/Unknown", "/v3/unknown", &pb.StatusRequest{}},
}

var rpcRequests, jsonRequests = encodeCalls()

func encodeCalls() (rpc, json []request) {
	for _, c := range calls {
		data, _ := proto.Marshal(c.message) // these messages are valid
		prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data)))
		rpc = append(rpc, request{"POST", c.rpc, "application/grpc", append(prefix, data...)})
		json = append(json, request{"POST", c.json, "application/json", []byte(protojson.Format(c.message))})
	}
	const form = "application/x-www-form-urlencoded"
	return rpc, append(json,
		request{"GET", "/v2/keys/" + bigKey, form, nil},
		request{"GET", "/v2/keys/k?wait=true&stream=true", form, nil},
		request{"PUT", "/v2/keys/k", form, []byte("value=1")},
	)
}
