//go:build long

package verdicts

import (
	"os"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// The check reads a copy of the database. A lack of room for that copy says nothing about the member.
func TestCheckWithASmallTMPDIR(t *testing.T) {
	s := server.Start(t, server.Options{})
	must.Return(t)(content.Connect(t, s.Endpoint).Put(t.Context(), "k", "v"))
	s.Stop()
	settings := " -- --name m0 --data-dir " + s.Dir
	check := clitest.At(startStubs(t, move{etcd: "3.4"}), "migrate check"+settings)
	roomy := t.TempDir()

	t.Setenv("TMPDIR", server.SmallDisk(t, "4k"))
	clitest.Says(t, 0, check, "can move live", "Not checked", "the data directory: ", "Set TMPDIR")
	clitest.Says(t, 1, strings.Fields("migrate check"+settings), "could not be checked", "Set TMPDIR")

	t.Setenv("TMPDIR", roomy) // damage stays an obstacle
	must.Succeed(t, os.Truncate(s.Dir+"/member/snap/db", 100))
	clitest.Says(t, 1, check, "would not start")
}
