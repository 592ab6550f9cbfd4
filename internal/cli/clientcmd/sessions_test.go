package clientcmd_test

import (
	"testing"

	"pando/test/harness/server"
	"pando/test/harness/shell"
)

// TestSessions runs what people type, against a server of its own for each session.
func TestSessions(t *testing.T) { runSessions(t, "testdata") }

func runSessions(t *testing.T, dir string) {
	shell.RunIn(t, dir, []string{"pando", "etcdctl"}, func(set func(name, value string)) {
		s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--bcrypt-cost=4"}})
		set("PANDO_ENDPOINTS", s.Endpoint)
		set("SERVER", s.Endpoint)
		set("NOBODY", server.FreeAddr(t)) // refuses connections
	})
}
