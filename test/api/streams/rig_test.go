package streams

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func address(endpoint string) string { return endpoint[strings.LastIndex(endpoint, "/")+1:] }

// dialRPC connects with TLS if there is a configuration. A client that also offers http/1.1 is
// served through net/http.
func dialRPC(t *testing.T, endpoint string, c *tls.Config, protocols ...string) *grpc.ClientConn {
	if c != nil {
		c = &tls.Config{RootCAs: c.RootCAs, NextProtos: protocols}
	}
	return content.Dial(t, endpoint, c)
}

// ask sends a request, and returns the head of its answer and the bytes that follow.
func ask(t *testing.T, endpoint, request, headers, body string) (*http.Response, *bufio.Reader) {
	t.Helper()
	c := server.Dial(t, endpoint)
	if body != "" {
		headers += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	_, err := fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: localhost\r\n%s\r\n%s", request, headers, body)
	must.Succeed(t, err)
	raw := bufio.NewReader(c)
	resp, err := http.ReadResponse(raw, nil)
	must.Succeed(t, err)
	return resp, raw
}

const (
	events  = "Accept: text/event-stream\r\n"
	unusual = "Upgrade: nothing\r\n" // package httpserver leaves such a request to net/http
	watchK  = `{"create_request":{"key":"aw=="}}`
)

// command starts Pando's client.
func command(t *testing.T, endpoints string, args ...string) *server.Server {
	cmd := exec.Command(server.Build(t), append([]string{"--no-sync", "--endpoints", endpoints}, args...)...)
	cmd.Env = server.PatientClient
	return server.LaunchCommand(t, "the client", cmd)
}
