//go:build long

package v3

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"pando/test/harness/must"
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

// libraryConn hides that its client switches pushes off, which is the first of net/http's settings.
type libraryConn struct{ net.Conn }

func (c libraryConn) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte(http2.ClientPreface)) {
		p = bytes.Replace(p, []byte{0, byte(http2.SettingEnablePush), 0, 0, 0, 0}, []byte{0xf0, 0, 0, 0, 0, 0}, 1)
	}
	return c.Conn.Write(p)
}

func (g *rig) dialAsLibrary(ctx context.Context, network, address string) (net.Conn, error) {
	config := g.trust.Clone()
	config.NextProtos = []string{"h2"}
	conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, network, address)
	return libraryConn{conn}, err
}

func (g *rig) greedy() *greedy {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(g.json)
	protocols.SetHTTP2(g.tls && !g.library)
	protocols.SetUnencryptedHTTP2(!g.tls && !g.json || g.library)
	transport := &http.Transport{
		TLSClientConfig: g.trust.Clone(), Protocols: protocols,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
	}
	if g.json {
		return &greedy{g, transport, http.Header{}}
	}
	scheme, address, _ := strings.Cut(g.Endpoint, "://")
	header := http.Header{"Content-Type": {"application/grpc"}}
	if g.library { // net/http does not know of the TLS below it
		scheme, transport.DialContext = "http", g.dialAsLibrary
		header.Set("User-Agent", "grpc-greedy")
	}
	conn, err := transport.NewClientConn(g.ctx, scheme, address)
	must.Succeed(g.t, err)
	g.t.Cleanup(func() { conn.Close() })
	c := &greedy{g, conn, header}
	if g.library { // the first call decides, so it has to be an ordinary one
		ctx, cancel := context.WithCancel(g.ctx)
		defer cancel()
		c.call(ctx, rangeMethod, bytes.NewReader(g.encode(&pb.RangeRequest{Key: []byte("none")})))
	}
	return c
}

// call waits for the first byte of an answer, and leaves the rest unread until ctx ends. It returns
// why the call has failed, or "".
func (c *greedy) call(ctx context.Context, m method, body io.Reader) (failure string) {
	path := m.rpc
	if c.json {
		path = m.json
	}
	r, _ := http.NewRequestWithContext(ctx, "POST", c.Endpoint+path, body)
	if r.Header = c.header; c.library {
		r.URL.Scheme = "http"
	}
	answer, err := c.via.RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	context.AfterFunc(ctx, func() { answer.Body.Close() })
	if c.library && answer.Trailer != nil { // only net/http announces them
		c.t.Error("net/http has answered a library")
	}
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
