package proxy

import (
	"path/filepath"
	"testing"
)

func TestAProxySaysThatItWritesNoAuditLog(t *testing.T) {
	t.Parallel()
	_, p := start(t, 1, "--audit-log", filepath.Join(t.TempDir(), "audit.log"))
	p.AwaitLog(t, "a proxy writes no audit log")
}
