package streams

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestGzip(t *testing.T) {
	t.Parallel()
	o := server.Secure(t)
	s, ctx, packed := server.Start(t, o), server.Context(t), grpc.UseCompressor(gzip.Name)
	for _, conn := range []*grpc.ClientConn{dialRPC(t, s.Endpoint, o.TLS), dialRPC(t, s.Endpoint, o.TLS, "http/1.1")} {
		watch, err := pb.NewWatchClient(conn).Watch(ctx, packed)
		must.Succeed(t, err)
		must.Succeed(t, watch.Send(createK))
		_, err = watch.Recv()
		must.Succeed(t, err)
		for size, want := range map[int]codes.Code{
			1: codes.OK, 1 << 20: codes.OK, 1600 << 10: codes.InvalidArgument, 8 << 20: codes.ResourceExhausted,
		} {
			value := bytes.Repeat([]byte("x"), size)
			_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("k"), Value: value}, packed)
			if status.Code(err) != want {
				t.Fatalf("%d bytes: %v, want %v", size, err, want)
			}
			if want != codes.OK {
				continue
			}
			if r, err := watch.Recv(); err != nil || !bytes.Equal(r.Events[0].Kv.Value, value) {
				t.Errorf("%d bytes have changed: %v", size, err)
			}
		}
	}
}

var createK = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}}

// idleRPC returns a connection that gRPC's transport serves. It has made one call, and reads no more.
func idleRPC(t *testing.T, endpoint string, c *tls.Config) *http2.Framer {
	conn, err := tls.Dial("tcp", address(endpoint), &tls.Config{RootCAs: c.RootCAs, NextProtos: []string{"h2"}})
	must.Succeed(t, err)
	t.Cleanup(func() { conn.Close() })
	must.Succeed(t, conn.SetReadDeadline(time.Now().Add(server.Patience)))
	_, err = io.WriteString(conn, http2.ClientPreface)
	var head bytes.Buffer
	fields, f := hpack.NewEncoder(&head), http2.NewFramer(conn, conn)
	for pair := range slices.Chunk(strings.Fields(`:method POST :scheme https :authority localhost
		:path /grpc.health.v1.Health/Check content-type application/grpc user-agent grpc-go/1 te trailers`), 2) {
		must.Succeed(t, fields.WriteField(hpack.HeaderField{Name: pair[0], Value: pair[1]}))
	}
	must.Succeed(t, errors.Join(err, f.WriteSettings(),
		f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: head.Bytes(), EndHeaders: true}),
		f.WriteData(1, true, make([]byte, 5))))
	for {
		frame, err := f.ReadFrame()
		must.Succeed(t, err)
		if last, ok := frame.(*http2.HeadersFrame); ok && last.StreamEnded() {
			return f
		}
	}
}

// TestPings: a TLS port counts them only if the operator asks for that.
func TestPings(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{"--enable-v3": "", "--grpc-keepalive-min-time=1m": "too_many_pings"} {
		o := server.Secure(t, flag)
		f, got := idleRPC(t, server.Start(t, o).Endpoint, o.TLS), ""
		for i := 0; i < 20 && got == ""; i++ {
			_ = f.WritePing(false, [8]byte{}) // the read tells why it has failed
			frame, err := f.ReadFrame()
			must.Succeed(t, err)
			if end, ok := frame.(*http2.GoAwayFrame); ok {
				got = string(end.DebugData())
			}
		}
		if got != want {
			t.Errorf("%s: GOAWAY %q, want %q", flag, got, want)
		}
	}
}
