//go:build long

package streams

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// awaitStarted waits until a server has begun so many calls of a method.
func awaitStarted(t *testing.T, web *http.Client, endpoint, method string, n int) {
	t.Helper()
	line := regexp.MustCompile(fmt.Sprintf(`grpc_server_started_total\{grpc_method="%s".* %d\n`, method, n))
	server.Until(t, line.String(), func() bool {
		text, err := server.FetchOK(web, "GET", endpoint+"/metrics", "")
		must.Succeed(t, err)
		return line.MatchString(text)
	})
}

// putsEveryWay returns a put for each way that leads to the v3 API.
func putsEveryWay(t *testing.T, endpoint string, c *tls.Config) map[string]func() error {
	ctx, web := server.Context(t), managed.HTTP(t, c)
	rpc := func(conn *grpc.ClientConn) func() error {
		return func() error {
			_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("a")})
			return err
		}
	}
	answered := func(text []byte, err error) error {
		if !bytes.Contains(text, []byte("revision")) {
			return fmt.Errorf("%s, %v", text, err)
		}
		return nil
	}
	const request = `{"key":"YQ=="}`
	socket, _, err := websocket.Dial(ctx, endpoint+"/v3/kv/put", &websocket.DialOptions{HTTPClient: web})
	must.Succeed(t, err)
	return map[string]func() error{
		"gRPC": rpc(dialRPC(t, endpoint, c)), "gRPC beside HTTP": rpc(dialRPC(t, endpoint, c, "http/1.1")),
		"JSON": func() error {
			text, err := server.FetchOK(web, "POST", endpoint+"/v3/kv/put", request)
			return answered([]byte(text), err)
		},
		"WebSocket": func() error {
			defer socket.CloseNow()
			sent := socket.Write(ctx, websocket.MessageText, []byte(request))
			_, text, err := socket.Read(ctx)
			return answered(text, errors.Join(sent, err))
		},
	}
}

// TestAStopAnswersCalls: writes get their answers. Watches, locks and idle clients do not hold it up.
func TestAStopAnswersCalls(t *testing.T) {
	for name, o := range map[string]server.Options{"plain": {}, "TLS": server.Secure(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			faults := server.NewFaultSocket()
			o.Binary, o.Env = server.BuildFaults(t), []string{faults.Env(server.Faults{Drain: time.Hour})}
			o.Args = append(o.Args, "--request-timeout=1m")
			s, ctx, web := server.Start(t, o), server.Context(t), managed.HTTP(t, o.TLS)
			conn := dialRPC(t, s.Endpoint, o.TLS)
			if o.TLS != nil {
				idleRPC(t, s.Endpoint, o.TLS)
			}
			var calls sync.WaitGroup
			defer calls.Wait()
			expect := func(way string, want codes.Code, call func() error) {
				calls.Go(func() {
					if err := call(); status.Code(err) != want {
						t.Errorf("%s: %v, want %v", way, err, want)
					}
				})
			}
			lock := func() error {
				_, err := v3lockpb.NewLockClient(conn).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("l")})
				return err
			}
			must.Succeed(t, lock())
			expect("a lock that waits", codes.Unavailable, lock)
			watch, err := pb.NewWatchClient(conn).Watch(ctx)
			must.Succeed(t, err)
			expect("a watch", codes.Unavailable, func() error { return watch.RecvMsg(new(pb.WatchResponse)) })
			renewals, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
			must.Succeed(t, err)
			expect("renewals", codes.Unavailable, func() error { return renewals.RecvMsg(new(pb.LeaseKeepAliveResponse)) })
			awaitStarted(t, web, s.Endpoint, "Watch", 2) // the lock has one

			must.Succeed(t, faults.Set(server.Faults{Drain: time.Hour, Slow: time.Second}))
			puts := putsEveryWay(t, s.Endpoint, o.TLS)
			for way, put := range puts {
				expect(way, codes.OK, put)
			}
			awaitStarted(t, web, s.Endpoint, "Put", len(puts))
			s.Signal(syscall.SIGTERM)
			s.AwaitLog(t, "stopped: everything")
		})
	}
}
