package hostile

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// half is a connection of which one side can be closed.
type half interface {
	net.Conn
	CloseWrite() error
}

// open connects to a server, over TLS if there is someone to trust.
func (g *rig) open(trust *tls.Config) half {
	g.t.Helper()
	c := server.Dial(g.t, g.Endpoint)
	if trust == nil {
		return c
	}
	config := trust.Clone()
	config.ServerName = "127.0.0.1"
	return tls.Client(c, config)
}

// breakOffs are the ways in which a client ends in the middle of what it sends. Each returns when the server has seen it.
var breakOffs = map[string]func(c half) error{
	"the client's side": func(c half) error { return c.CloseWrite() },
	"both sides":        func(c half) error { return c.Close() },
	"a reset": func(c half) error {
		if tcp, ok := c.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0)
		}
		return c.Close()
	},
}

// TestABodyThatBreaksOffWritesNothing: whatever its type, whatever closes, and whichever way it is served.
func TestABodyThatBreaksOffWritesNothing(t *testing.T) {
	need.Long(t)
	g := &rig{server.Start(t, server.Options{Client: server.FreeAddr(t)}), t} // a proxy needs an address that is advertised
	secure, trust := secured(t)
	proxy := &rig{server.Start(t, server.Proxy("default="+g.Peer)), t}
	for _, way := range []struct {
		name         string
		port, member *rig
		trust        *tls.Config
	}{{"plain", g, g, nil}, {"TLS", secure, secure, trust}, {"proxy", proxy, g, nil}} {
		index := way.member.index(way.trust)
		sockets := way.port.sockets() // with the connection of that request, which stays open
		for _, line := range []string{"PUT /v2/keys/broken", "PUT /v2/keys/broken?value=x", "POST /v2/keys/broken"} {
			for _, kind := range []string{"", form, "Content-Type: application/json\r\n", "Content-Type: multipart/form-data; boundary=b\r\n"} {
				for _, rest := range []string{
					"Content-Length: 20\r\n\r\n", "Content-Length: 20\r\n\r\nvalue=x", "Content-Length: 50000\r\n\r\nvalue=" + strings.Repeat("x", 40000),
					"Transfer-Encoding: chunked\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\n7\r\nvalue=x\r\n", "Transfer-Encoding: chunked\r\n\r\n7\r\nvalue=x\r\n0\r\n",
				} {
					for what, breakOff := range breakOffs {
						c := way.port.open(way.trust)
						must.Return(t)(io.WriteString(c, line+host+kind+rest))
						must.Succeed(t, breakOff(c))
						if answer, _ := io.ReadAll(c); strings.HasPrefix(string(answer), "HTTP/1.1 2") {
							t.Errorf("%s, %s: %s%s%.60q is answered %.100q", way.name, what, line, kind, rest, answer)
						}
						c.Close()
					}
				}
			}
		}
		server.Until(t, "the connections are closed", func() bool { return way.port.sockets() <= sockets })
		if now := way.member.index(way.trust); now != index {
			t.Errorf("%s: something was written: index %s, then %s", way.name, index, now)
		}
	}
}

// index is that of the last write.
func (g *rig) index(trust *tls.Config) string {
	g.t.Helper()
	resp := server.Open(g.t, server.HTTPClient(trust), g.Endpoint+"/v2/keys?quorum=true")
	resp.Body.Close()
	return resp.Header.Get("X-Etcd-Index")
}

// TestAStreamThatBreaksOffWritesNothing is the same for HTTP/2, where the connection stays.
func TestAStreamThatBreaksOffWritesNothing(t *testing.T) {
	g, trust := secured(t)
	client, index := server.HTTP2Client(trust), g.index(trust)
	for _, method := range []string{"PUT", "POST"} {
		for _, kind := range []string{"", "application/x-www-form-urlencoded", "text/plain"} {
			for _, length := range []int64{-1, 20} {
				ctx, cancel := context.WithCancel(t.Context())
				body, sent := io.Pipe()
				r, err := http.NewRequestWithContext(ctx, method, g.Endpoint+"/v2/keys/broken?value=x", body)
				must.Succeed(t, err)
				r.ContentLength = length
				r.Header.Set("Content-Type", kind)
				done := make(chan error, 1)
				go func() {
					resp, err := client.Do(r)
					if err == nil {
						resp.Body.Close()
						err = fmt.Errorf("%s", resp.Status)
					}
					done <- err
				}()
				must.Return(t)(io.WriteString(sent, "value=x"))
				cancel()
				if err := <-done; !errors.Is(err, context.Canceled) {
					t.Errorf("%s, %q, length %d: %v", method, kind, length, err)
				}
				sent.Close()
			}
		}
	}
	if resp, err := client.Get(g.Endpoint + "/v2/keys/broken"); err != nil || resp.ProtoMajor != 2 || resp.StatusCode != 404 {
		t.Errorf("%v, %v", resp, err)
	}
	if now := g.index(trust); now != index {
		t.Errorf("something was written: index %s, then %s", index, now)
	}
}
