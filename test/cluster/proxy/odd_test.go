package proxy

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// oddRequest fails at a healthy cluster, through its client's own doing.
type oddRequest struct {
	name string
	want string // part of the error, in front of Pando
	send func(w *world, ctx context.Context) error
}

// oddRequests get a context that ends after impatience.
var oddRequests = []oddRequest{
	{"a host that the transport refuses", "status 502", func(w *world, ctx context.Context) error {
		return w.getFromHost(ctx, "xn--é")
	}},
	{"an invalid trailer", "status 400", func(w *world, ctx context.Context) error {
		return w.sendText(ctx, "PUT /v2/keys/odd HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nTrailer: a b\r\n\r\n0\r\n\r\n")
	}},
	{"an upload that breaks off", "timeout", func(w *world, ctx context.Context) error {
		return w.sendText(ctx, "PUT /v2/keys/odd HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\nvalue="+strings.Repeat("v", 50_000))
	}},
	{"an election without a leader", "status 500", func(w *world, ctx context.Context) error {
		return second(w.send(ctx, http.MethodPost, "/v3/election/leader", `{"name":"bm9uZQ=="}`))
	}},
	{"a lock with an expired lease", "status 500", func(w *world, ctx context.Context) error {
		return second(w.send(ctx, http.MethodPost, "/v3beta/lock/lock", `{"name":"aGVsZA==","lease":"7"}`))
	}},
	{"a wait for a lock", "deadline exceeded", func(w *world, ctx context.Context) error {
		return second(w.send(ctx, http.MethodPost, "/v3/lock/lock", fmt.Sprintf(`{"name":"aGVsZA==","lease":"%d"}`, w.lease)))
	}},
	{"a wait for a value", "deadline exceeded", func(w *world, ctx context.Context) error {
		return second(w.send(ctx, http.MethodGet, "/v2/raw/never?wait=true", ""))
	}},
	{"a gRPC lock whose deadline the member sees first", "gRPC status", (*world).lockWithDeadline},
}

func (o oddRequest) sendTo(w *world) error {
	ctx, cancel := context.WithTimeout(w.t.Context(), impatience)
	defer cancel()
	return o.send(w, ctx)
}

func (w *world) dial(ctx context.Context) (net.Conn, error) {
	c, err := net.Dial("tcp", strings.TrimPrefix(w.proxy.Endpoint, "http://"))
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	return c, c.SetDeadline(deadline)
}

// sendText returns the response's status as an error.
func (w *world) sendText(ctx context.Context, request string) error {
	c, err := w.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	_, _ = io.WriteString(c, request) // the read reports a failure
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return err
	}
	return fmt.Errorf("status %d", resp.StatusCode)
}

// getFromHost writes its own HTTP/2, because Go's client refuses the same names as the proxy's transport.
// It returns the response's status as an error.
func (w *world) getFromHost(ctx context.Context, host string) error {
	c, err := w.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	var head bytes.Buffer
	fields := hpack.NewEncoder(&head)
	for name, value := range map[string]string{":method": "GET", ":scheme": "http", ":path": "/v2/keys/a", ":authority": host} {
		_ = fields.WriteField(hpack.HeaderField{Name: name, Value: value}) // to memory
	}
	frames := http2.NewFramer(c, c)
	frames.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	err = errors.Join(second(io.WriteString(c, http2.ClientPreface)), frames.WriteSettings(),
		frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: head.Bytes(), EndStream: true, EndHeaders: true}))
	for err == nil {
		var frame http2.Frame
		frame, err = frames.ReadFrame()
		if response, ok := frame.(*http2.MetaHeadersFrame); ok {
			return errors.New("status " + response.PseudoValue("status"))
		}
	}
	return err
}

// lockWithDeadline announces a deadline, but does not cancel the call at that time.
func (w *world) lockWithDeadline(ctx context.Context) error {
	message, _ := proto.Marshal(&v3lockpb.LockRequest{Name: []byte("held"), Lease: int64(w.lease)}) // it has only bytes and numbers
	body := append([]byte{0, 0, 0, 0, byte(len(message))}, message...)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, w.proxy.Endpoint+"/v3lockpb.Lock/Lock", bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header = http.Header{"Content-Type": {"application/grpc"}, "Grpc-Timeout": {"300m"}}
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return fmt.Errorf("gRPC status %s: %s", resp.Header.Get("Grpc-Status"), resp.Header.Get("Grpc-Message"))
}

// unharmedBy runs odd requests at a healthy cluster. Other clients' reads have to succeed, meanwhile and
// afterwards, and the proxy has to keep its members.
func (w *world) unharmedBy(odd func()) error {
	before := []*cluster.Member{w.used(overV2), w.used(overRPC)}
	var failed error
	readAll := func(int) {
		for _, a := range apis {
			if _, err := a.read(w, server.Context(w.t)); err != nil && failed == nil {
				failed = fmt.Errorf("another client's read over %s: %w", a.name, err)
			}
		}
	}
	stop := server.Repeat(w.t, impatience/20, readAll)
	odd()
	stop()
	timing.Hold(impatience / 10) // for the proxy to notice a client that has left
	readAll(0)
	if failed != nil {
		return failed
	}
	for i, a := range []api{overV2, overRPC} {
		if now := w.used(a); now != before[i] {
			return fmt.Errorf("%s has moved from %v to %v", a.name, before[i], now)
		}
	}
	return nil
}

func TestOddRequestsHarmNobody(t *testing.T) {
	need.Full(t)
	t.Parallel()
	w := newWorld(t, cluster.At(t, ""))
	for _, odd := range oddRequests {
		w.Undisturbed(func(*cluster.Member) error {
			w.leaveStandby()
			var got error
			harm := w.unharmedBy(func() { got = odd.sendTo(w) })
			if harm != nil || !strings.Contains(fmt.Sprint(got), odd.want) {
				return fmt.Errorf("%s ends with %v. The harm: %v", odd.name, got, harm)
			}
			return nil
		})
	}
}
