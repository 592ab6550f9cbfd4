//go:build long

package streams

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/procfs"

	"pando/internal/host"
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
	client := smallBufferClient(secure.TLS, &local)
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

// A control group of version 2 counts the sockets' buffers. From a memory limit of 1 GiB on, a paused stream
// keeps the large buffer, and so survives a longer pause.
func TestPausedStreamHoldsLittleUnderAMemoryLimit(t *testing.T) {
	need.Test(t, need.Linux())
	t.Parallel()
	const little = 512 << 10
	for name, o := range map[string]server.Options{"plain": {Client: server.FreeAddr(t)}, "TLS": server.Secure(t)} {
		t.Run(name, func(t *testing.T) {
			o.Args = append(o.Args, "--memory-limit=1023")
			if queued := awaitQueuedFor(t, pausedStream(t, o)); queued > little {
				t.Errorf("the server's socket holds %d bytes", queued)
			}
		})
	}
}

func TestPausedStreamGetsAllItsEventsUnderAnAmpleLimit(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Linux())
	t.Parallel()
	if limits := host.ReadLimits(); limits.MemoryLimited && limits.Memory < 1<<30 {
		need.Test(t, "needs 1 GiB of memory")
	}
	for name, o := range map[string]server.Options{"plain": {Client: server.FreeAddr(t)}, "TLS": server.Secure(t)} {
		t.Run(name, func(t *testing.T) {
			const events = 1500
			o.Args = append(o.Args, "--memory-limit=1024")
			s, c := server.Start(t, o), server.HTTPClient(o.TLS)
			stream := server.Open(t, c, s.Endpoint+"/v2/keys/dir?wait=true&recursive=true&stream=true")
			for i := range events {
				must.Return(t)(server.FetchOK(c, "PUT", fmt.Sprintf("%s/v2/keys/dir/%d?value=%01000d", s.Endpoint, i, i), ""))
			}
			lines := bufio.NewScanner(stream.Body)
			for i := range events {
				if !lines.Scan() || !strings.Contains(lines.Text(), fmt.Sprintf(`"/dir/%d"`, i)) {
					t.Fatalf("event %d is %.100q: %v", i, lines.Text(), lines.Err())
				}
			}
		})
	}
}

// pausedStream starts a server, and has it send 2 MB of events to a client that does not read them. The
// connection has had a paced response before. pausedStream returns the client's address.
func pausedStream(t *testing.T, o server.Options) (local net.Addr) {
	s, writer := server.Start(t, o), server.HTTPClient(o.TLS)
	put := func(key string, size int) {
		_, err := server.FetchOK(writer, "PUT", s.Endpoint+"/v2/keys/"+key, "value="+strings.Repeat("v", size),
			"Content-Type", "application/x-www-form-urlencoded")
		must.Succeed(t, err)
	}
	reader := smallBufferClient(o.TLS, &local)
	put("long", 1<<20)
	_, err := server.FetchOK(reader, "GET", s.Endpoint+"/v2/keys/long", "")
	must.Succeed(t, err)
	stream, err := reader.Get(s.Endpoint + "/v2/keys/dir?wait=true&recursive=true&stream=true")
	must.Succeed(t, err)
	t.Cleanup(func() { stream.Body.Close() })
	for i := range 70 {
		put(fmt.Sprint("dir/", i), 30_000)
	}
	return local
}

// smallBufferClient returns a client whose sockets receive little. It stores its last address in local.
func smallBufferClient(secure *tls.Config, local *net.Addr) *http.Client {
	return &http.Client{Transport: &http.Transport{
		TLSClientConfig: secure, DisableCompression: true,
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			c, err := net.Dial(network, address)
			if err != nil {
				return nil, err
			}
			*local = c.LocalAddr()
			return c, c.(*net.TCPConn).SetReadBuffer(128 << 10)
		},
	}}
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
