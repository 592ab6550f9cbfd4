package v3

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pando/test/harness/server"
)

const patience = server.Patience

// unhurried keeps a server from giving up a request that is much work on a busy machine.
var unhurried = "--request-timeout=" + patience.String()

var clientCreated = clientv3.WithCreatedNotify()

// start starts a Pando that serves the v3 API.
func start(t *testing.T, dir string, args ...string) *server.Server {
	t.Helper()
	return server.Start(t, server.Options{Dir: dir, Args: append([]string{"--enable-v3"}, args...)})
}

func connect(t *testing.T, s *server.Server) *clientv3.Client {
	t.Helper()
	return connectTo(t, s.Endpoint)
}

func connectTo(t *testing.T, endpoints ...string) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: patience, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}
