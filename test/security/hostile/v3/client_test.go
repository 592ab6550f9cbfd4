//go:build long

package v3

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// method has the paths of a method in gRPC and in JSON.
type method struct{ rpc, json string }

var (
	rangeMethod    = method{pb.KV_Range_FullMethodName, "/v3/kv/range"}
	putMethod      = method{pb.KV_Put_FullMethodName, "/v3/kv/put"}
	txnMethod      = method{pb.KV_Txn_FullMethodName, "/v3/kv/txn"}
	watchMethod    = method{pb.Watch_Watch_FullMethodName, "/v3/watch"}
	renewMethod    = method{pb.Lease_LeaseKeepAlive_FullMethodName, "/v3/lease/keepalive"}
	snapshotMethod = method{pb.Maintenance_Snapshot_FullMethodName, "/v3/maintenance/snapshot"}

	allBig = &pb.RangeRequest{Key: []byte("big/"), RangeEnd: []byte("big0")}
)

func watchBig(from int64, previous bool) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: allBig.Key, RangeEnd: allBig.RangeEnd, StartRevision: from, PrevKv: previous,
	}}}
}

// encode returns a message as it is sent the rig's way.
func (g *rig) encode(m proto.Message) []byte {
	if g.json {
		return []byte(protojson.MarshalOptions{}.Format(m))
	}
	data, _ := proto.Marshal(m)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data))), data...)
}

// greedy is a client that reads no more than it has to. With gRPC it has one connection.
type greedy struct {
	*rig
	via    http.RoundTripper
	header http.Header
}

func (g *rig) greedy() *greedy {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(g.json)
	protocols.SetHTTP2(g.tls)
	protocols.SetUnencryptedHTTP2(!g.tls && !g.json)
	transport := &http.Transport{
		TLSClientConfig: g.trust.Clone(), Protocols: protocols,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
	}
	if g.json {
		return &greedy{g, transport, http.Header{}}
	}
	scheme, address, _ := strings.Cut(g.Endpoint, "://")
	conn, err := transport.NewClientConn(g.ctx, scheme, address)
	check(g.t, err)
	g.t.Cleanup(func() { conn.Close() })
	return &greedy{g, conn, http.Header{"Content-Type": {"application/grpc"}}}
}

// call waits for the first byte of an answer, and leaves the rest unread until ctx ends. It returns
// why the call has failed, or "".
func (c *greedy) call(ctx context.Context, m method, body io.Reader) (failure string) {
	path := m.rpc
	if c.json {
		path = m.json
	}
	r, _ := http.NewRequestWithContext(ctx, "POST", c.Endpoint+path, body)
	r.Header = c.header
	answer, err := c.via.RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	context.AfterFunc(ctx, func() { answer.Body.Close() })
	if answer.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(answer.Body)
		return answer.Status + string(text)
	}
	if _, err := io.ReadFull(answer.Body, make([]byte, 1)); err != nil {
		return answer.Header.Get("Grpc-Message") + answer.Trailer.Get("Grpc-Message") + ": " + err.Error()
	}
	return ""
}

// flood makes n calls at once, and returns their failures.
func (g *rig) flood(ctx context.Context, connections, n int, m method, body []byte) string {
	clients := make([]*greedy, connections)
	for i := range clients {
		clients[i] = g.greedy()
	}
	failures := make([]string, n)
	together(n, func(i int) { failures[i] = clients[i%connections].call(ctx, m, bytes.NewReader(body)) })
	return strings.Join(failures, "")
}

func (g *rig) mustName(flag, failures string) {
	g.t.Helper()
	if !strings.Contains(failures, flag) {
		g.t.Errorf("no refusal names %s: %.300q", flag, failures)
	}
}
