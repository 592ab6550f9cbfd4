package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func connect(t *testing.T, c clientv3.Config, endpoint string) (*clientv3.Client, context.Context) {
	t.Helper()
	c.Endpoints = []string{endpoint}
	ctx, cancel := context.WithTimeout(t.Context(), 2*server.Patience)
	t.Cleanup(cancel)
	return content.ConnectWith(t, c), ctx
}

// watchInSocket watches the key a over WebSocket, and has read that it does.
func watchInSocket(ctx context.Context, t *testing.T, endpoint string, o *websocket.DialOptions) *websocket.Conn {
	t.Helper()
	c, _, err := websocket.Dial(ctx, endpoint+"/v3/watch", o)
	must.Succeed(t, err)
	t.Cleanup(func() { _ = c.CloseNow() })
	must.Succeed(t, c.Write(ctx, websocket.MessageText, []byte(`{"create_request":{"key":"YQ=="}}`)))
	if _, text, err := c.Read(ctx); err != nil || !strings.HasSuffix(string(text), `"created":true}}`) {
		t.Fatalf("%s, %v", text, err)
	}
	return c
}

// TestRPC: calls, streams, errors and WebSockets go through, and none of them holds up a stop.
func TestRPC(t *testing.T) {
	t.Parallel()
	_, p := start(t, 1)
	client, ctx := connect(t, clientv3.Config{}, p.Endpoint)
	socket := watchInSocket(ctx, t, p.Endpoint, nil)
	var last pb.Watch_WatchClient
	for range 150 { // more than HTTP/2 usually allows on a connection
		var err error
		last, err = pb.NewWatchClient(client.ActiveConnection()).Watch(ctx)
		must.Succeed(t, err)
		create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a")}}
		must.Succeed(t, last.Send(&pb.WatchRequest{RequestUnion: create}))
		must.Return(t)(last.Recv())
	}
	must.Return(t)(client.Put(ctx, "a", "1"))
	if r, err := last.Recv(); err != nil || len(r.Events) != 1 {
		t.Errorf("%v, %v", r, err)
	}
	if _, text, err := socket.Read(ctx); err != nil || !strings.Contains(string(text), `"value":"MQ=="`) {
		t.Errorf("%s, %v", text, err)
	}
	large := strings.Repeat("x", 1<<20)
	for range 6 { // more than the heads of all requests may take
		must.Return(t)(client.Put(ctx, "large", large))
	}
	if r, err := client.Get(ctx, "large"); err != nil || string(r.Kvs[0].Value) != large {
		t.Error(err)
	}
	if _, err := client.Get(ctx, "a", clientv3.WithRev(99)); !errors.Is(err, rpctypes.ErrFutureRev) {
		t.Error(err)
	}
	var header metadata.MD
	must.Return(t)(pb.NewKVClient(client.ActiveConnection()).Range(ctx, &pb.RangeRequest{Key: []byte("a")}, grpc.Header(&header)))
	if len(header) != 1 {
		t.Errorf("more than the content type: %v", header)
	}
	must.Succeed(t, p.Stop())
	if _, err := last.Recv(); !strings.Contains(fmt.Sprint(err), "Unavailable desc = proxy: stopping") {
		t.Error(err)
	}
}

// TestRPCFailover: a client that knows only the proxy goes on when its member dies, and misses no event.
func TestRPCFailover(t *testing.T) {
	t.Parallel()
	c, p := start(t, 3)
	client, ctx := connect(t, clientv3.Config{}, p.Endpoint)
	events := client.Watch(ctx, "a", clientv3.WithCreatedNotify())
	used := (<-events).Header.MemberId
	for _, m := range c.Members() {
		if m.ID(m) == fmt.Sprintf("%x", used) {
			m.Kill()
			direct, _ := connect(t, clientv3.Config{}, c.AwaitLeader(c.Without(m)...).Endpoint)
			must.Return(t)(direct.Put(ctx, "a", "1"))
			break
		}
	}
	if r := <-events; len(r.Events) != 1 || r.Header.MemberId == used {
		t.Fatalf("%+v, %v", r, r.Err())
	}
	must.Return(t)(client.Put(ctx, "a", "2"))
}

// TestRPCReadOnly: no way of the v3 API writes through a read-only proxy.
func TestRPCReadOnly(t *testing.T) {
	t.Parallel()
	_, p := start(t, 1, "--proxy", "readonly")
	client, ctx := connect(t, clientv3.Config{}, p.Endpoint)
	_, put := client.Put(ctx, "a", "1")
	_, txn := client.Txn(ctx).Then(clientv3.OpPut("a", "1")).Commit()
	for _, err := range []error{put, txn} {
		if !strings.Contains(fmt.Sprint(err), "PermissionDenied desc = proxy: this proxy is read-only") {
			t.Error(err)
		}
	}
	for path, want := range map[string]int{"/v3/lease/keepalive": 501, "/v3alpha/lease/keepalive": 501, "/v3alpha/watch": 101} {
		socket, answer, err := websocket.Dial(ctx, p.Endpoint+path, nil)
		if answer == nil || answer.StatusCode != want {
			t.Error(path, answer, err)
		}
		if err == nil {
			_ = socket.CloseNow()
		}
	}
	watchInSocket(ctx, t, p.Endpoint, nil)
	if r, err := client.Get(ctx, "a"); err != nil || r.Count != 0 {
		t.Error(r, err)
	}
}

// TestRPCAddsNoRight: the proxy has root's certificate, and its clients do not become root by that.
func TestRPCAddsNoRight(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "root"})
	asRoot, stranger := ca.Client(pair), ca.Client()
	m := server.Start(t, server.Options{
		TLS: asRoot, Client: server.FreeAddr(t), Args: pair.Flags("--trusted-ca-file", ca.File, "--client-cert-auth", "--bcrypt-cost=4"),
	})
	root, ctx := connect(t, clientv3.Config{TLS: asRoot.Clone()}, m.Endpoint)
	must.Return(t)(root.UserAdd(ctx, "root", "pw"))
	must.Return(t)(root.UserGrantRole(ctx, "root", "root"))
	must.Return(t)(root.AuthEnable(ctx))
	must.Return(t)(root.Put(ctx, "a", "1")) // by the certificate alone
	for _, secure := range []*tls.Config{nil, stranger} {
		o := server.Proxy("default="+m.Peer, pair.PeerFlags("--peer-trusted-ca-file", ca.File)...)
		if secure != nil {
			o.TLS, o.Args = secure.Clone(), pair.Flags(o.Args...)
		}
		p := server.Start(t, o)
		anybody, _ := connect(t, clientv3.Config{TLS: secure.Clone()}, p.Endpoint)
		_, get := anybody.Get(ctx, "a")
		_, users := anybody.UserList(ctx)
		for _, err := range []error{get, users} {
			if !errors.Is(err, rpctypes.ErrUserEmpty) {
				t.Errorf("%s: %v", p.Endpoint, err)
			}
		}
		user, _ := connect(t, clientv3.Config{TLS: secure.Clone(), Username: "root", Password: "pw"}, p.Endpoint)
		must.Return(t)(user.Put(ctx, "a", "2"))
		login, err := user.Authenticate(ctx, "root", "pw")
		must.Succeed(t, err)
		watchInSocket(ctx, t, p.Endpoint, &websocket.DialOptions{
			HTTPClient: server.HTTPClient(secure),
			HTTPHeader: http.Header{"Cookie": {"token=" + login.Token}},
		})
	}
}

// TestRPCStreamsAreBounded: one client cannot take all streams of a proxy.
func TestRPCStreamsAreBounded(t *testing.T) {
	t.Parallel()
	_, p := start(t, 1, "--max-streams=8")
	greedy, ctx := connect(t, clientv3.Config{}, p.Endpoint)
	var err error
	for i := 0; err == nil && i < 9; i++ {
		stream, failed := pb.NewLeaseClient(greedy.ActiveConnection()).LeaseKeepAlive(ctx)
		must.Succeed(t, failed)
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: 1}) // Recv tells
		_, err = stream.Recv()
	}
	if said := fmt.Sprint(err); !strings.Contains(said, "ResourceExhausted") || !strings.Contains(said, "--max-streams") {
		t.Error(err)
	}
	other, _ := connect(t, clientv3.Config{}, p.Endpoint)
	must.Return(t)(other.Get(ctx, "a"))
}
