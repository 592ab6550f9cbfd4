//go:build long

package streams

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/procfs"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A slow reader needs many minutes to empty a socket buffer of megabytes, and would miss its deadline
// meanwhile. Package httpconn tests the deadlines. This test checks that every path keeps the buffer small.
func TestLongResponsesFollowTheirReader(t *testing.T) {
	need.Test(t, need.Linux())
	t.Parallel()
	secure := server.Secure(t)
	plain, encrypted := server.Start(t, server.Options{Client: server.FreeAddr(t)}), server.Start(t, secure)
	proxy := server.Start(t, server.Proxy("default="+plain.Peer))
	var local net.Addr
	client := http.Client{Transport: &http.Transport{
		TLSClientConfig: secure.TLS, DisableCompression: true,
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			c, err := net.Dial(network, address)
			if err != nil {
				return nil, err
			}
			local = c.LocalAddr()
			return c, c.(*net.TCPConn).SetReadBuffer(128 << 10)
		},
	}}
	for _, s := range []*server.Server{plain, encrypted} {
		response, err := client.PostForm(s.Endpoint+"/v2/keys/t", map[string][]string{"value": {strings.Repeat("v", 4<<20)}})
		must.Succeed(t, err)
		response.Body.Close()
	}
	for _, url := range []string{
		plain.Endpoint + "/v2/keys/t", encrypted.Endpoint + "/v2/keys/t", proxy.Endpoint + "/v2/keys/t",
		plain.Endpoint + "/v2/snapshot", encrypted.Endpoint + "/v2/snapshot",
	} {
		client.CloseIdleConnections()
		response, err := client.Get(url)
		must.Succeed(t, err)
		var most uint64
		for range 10 {
			_, err := io.CopyN(io.Discard, response.Body, 32<<10)
			must.Succeed(t, err)
			most = max(most, awaitQueuedFor(t, local))
		}
		response.Body.Close()
		if most > 512<<10 {
			t.Errorf("%s: the server's socket holds %d bytes", url, most)
		}
	}
}

// awaitQueuedFor waits until the server's socket holds bytes for a client, and returns their number.
func awaitQueuedFor(t *testing.T, client net.Addr) (queued uint64) {
	proc, err := procfs.NewDefaultFS()
	must.Succeed(t, err)
	server.Until(t, "the server is ahead of its client", func() bool {
		//lint:ignore SA1019 the table is read rarely, and netlink would need another module
		sockets, err := proc.NetTCP()
		must.Succeed(t, err)
		for _, s := range sockets {
			if fmt.Sprint(s.RemAddr, ":", s.RemPort) == client.String() {
				queued = max(queued, s.TxQueue)
			}
		}
		return queued > 0
	})
	return queued
}
