//go:build long

package local

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/server"
)

// TestGetWaitBeforeTheMemberStarts: a boot script names no server, so its client first tries the
// default address without TLS.
func TestGetWaitBeforeTheMemberStarts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	cmd := exec.Command(server.Build(t), "get", "--wait", "/x")
	cmd.Env = append(os.Environ(), "PANDO_DATA_DIR="+dir)
	get := server.LaunchCommand(t, "get --wait", cmd)
	get.AwaitLog(t, "trying again")
	m := managed.Launch(t, server.Options{Dir: dir, Client: "127.0.0.1:2379", Bootstrap: []string{"--init"}})
	m.Await(t)
	m.Pando(t, "set", "/x", "arrived")
	get.Exits(t, 0, "arrived")
}
