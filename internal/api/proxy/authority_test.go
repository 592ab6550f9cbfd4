package proxy

import (
	"bytes"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"pando/test/harness/must"
)

// etcd's Go clients up to 3.5.0 send these authorities, which no client of net/http can send.
func TestRPCWithAnAuthorityThatIsNoHost(t *testing.T) {
	member, calls := rpcMember(t, func(w http.ResponseWriter, _ []byte) { w.Header().Set("Grpc-Status", "0") })
	p, _ := start(t, nil, member)
	port := httptest.NewUnstartedServer(p)
	p.Attach(port.Config)
	port.Start()
	defer port.Close()
	for _, authority := range []string{"http://10.0.0.1:2379", "#initially=[10.0.0.1:2379]", "/run/proxy.sock"} {
		before := calls.Load()
		callWithAuthority(t, port.Listener.Addr().String(), authority)
		if got := calls.Load() - before; got != 1 {
			t.Errorf("%s: the member got %d calls, want 1", authority, got)
		}
	}
}

// callWithAuthority sends an empty call, and waits for the head of its response.
func callWithAuthority(t *testing.T, address, authority string) {
	conn, err := net.Dial("tcp", address)
	must.Succeed(t, err)
	defer conn.Close()
	var head bytes.Buffer
	for _, field := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":authority", authority},
		{":path", "/etcdserverpb.KV/Put"}, {"content-type", "application/grpc"}} {
		must.Succeed(t, hpack.NewEncoder(&head).WriteField(hpack.HeaderField{Name: field[0], Value: field[1], Sensitive: true}))
	}
	_, err = conn.Write([]byte(http2.ClientPreface))
	must.Succeed(t, err)
	frames := http2.NewFramer(conn, conn)
	must.Succeed(t, frames.WriteSettings())
	must.Succeed(t, frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: head.Bytes(), EndHeaders: true, EndStream: true}))
	for {
		frame, err := frames.ReadFrame()
		must.Succeed(t, err)
		if frame.Header().StreamID == 1 {
			return
		}
	}
}
