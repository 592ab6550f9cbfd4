//go:build long

package misc_test

import (
	"testing"

	"pando/test/conformance/misc"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// installed is Debian's client.
const installed = "/usr/bin/etcdctl"

// TestInstalledClient runs those cases that need a client with etcd's own.
func TestInstalledClient(t *testing.T) {
	need.Test(t, need.Program(installed))
	runCases(t, server.Build(t), installed, (*misc.Case).UsesClient)
}
