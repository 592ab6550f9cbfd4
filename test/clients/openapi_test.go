//go:build long

package clients

import (
	"os"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The client is generated from the description that the member serves.
func TestGeneratedClient(t *testing.T) {
	parallel(t)
	s, dir := server.Start(t, server.Options{}), t.TempDir()
	must.Succeed(t, os.CopyFS(dir, os.DirFS("openapi")))
	must.Return(t)(goTool(dir, "tool", "oapi-codegen", "-generate", "types,client", "-package", "main", "-o", "client.go", s.Endpoint+"/openapi.yaml"))
	must.Return(t)(goTool(dir, "build", "-o", "program", "."))
	run(t, dir, "./program", s.Endpoint)
}
