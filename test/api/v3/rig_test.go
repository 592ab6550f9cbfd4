package v3

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/server"
	"pando/test/harness/server/content"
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
	return content.Connect(t, s.Endpoint)
}
