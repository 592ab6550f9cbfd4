package proxy

import (
	"path/filepath"
	"testing"

	"pando/test/harness/cluster"
)

func TestAProxySaysThatItWritesNoAuditLog(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	p, _ := start(t, "", initial(c.Members()...), "--audit-log", filepath.Join(t.TempDir(), "audit.log"))
	p.AwaitLog(t, "a proxy writes no audit log")
}
