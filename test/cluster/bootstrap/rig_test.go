//go:build long

package bootstrap

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

const (
	registry = "/_etcd/registry/"
)

// service is a Pando that serves as a discovery service.
type service struct{ *server.Server }

func startService(t *testing.T) *service {
	t.Helper()
	return &service{server.Start(t, server.Options{})}
}

// token makes a token for so many members and returns its URL.
func (s *service) token(t *testing.T, name, size string) string {
	t.Helper()
	server.Put(t, s.Endpoint, registry+name+"/_config/size", size)
	return s.Endpoint + "/v2/keys" + registry + name
}

// registered are the keys of those who registered, and their values.
func (s *service) registered(t *testing.T, name string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, n := range server.Do(t, s.Endpoint, "GET", keys.Path(registry+name)).Node.Nodes {
		all[n.Key[strings.LastIndexByte(n.Key, '/')+1:]] = n.Value
	}
	return all
}

// node starts a process that finds its cluster through a token, and waits for nothing. Its client address can be advertised.
func node(t *testing.T, name, token string, args ...string) *server.Server {
	t.Helper()
	return server.Launch(t, server.Options{
		Name: name, Client: server.FreeAddr(t), Bootstrap: []string{"--discovery", token}, Args: args,
	})
}

// oneCluster writes through the first and reads everywhere.
func oneCluster(t *testing.T, nodes ...*server.Server) {
	t.Helper()
	server.Put(t, nodes[0].Endpoint, "/who", "all")
	for _, n := range nodes {
		a := server.Do(t, n.Endpoint, "GET", keys.Path("/who", "quorum", "true"))
		if a.Node == nil || a.Node.Value != "all" {
			t.Fatalf("%s: %v", n.Endpoint, a)
		}
	}
}

// silent checks that a port is open and answers nothing.
func silent(t *testing.T, endpoint string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+"/version", nil)
	must.Succeed(t, err)
	resp, err := http.DefaultClient.Do(req)
	if err == nil {
		resp.Body.Close()
		t.Fatalf("%s answers", endpoint)
	}
	if ctx.Err() == nil {
		t.Fatalf("%s: %v instead of silence", endpoint, err)
	}
}
