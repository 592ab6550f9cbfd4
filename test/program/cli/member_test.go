package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestTokenFindsTheMemberOfEnv(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Start(t, 1)[0], t.TempDir()
	for _, name := range []string{"a.etcd", "b.etcd"} {
		if err := os.Symlink(m.Dir, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	cmd := m.Command(t, "token", "list")
	cmd.Dir, cmd.Env = dir, append(cmd.Env, "PANDO_DATA_DIR=")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("with the variables: %v: %s", err, out)
	}
	cmd = m.Command(t, "token", "list")
	cmd.Dir, cmd.Env = dir, []string{}
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), "a.etcd, b.etcd") {
		t.Errorf("without them: %s", out)
	}
	if log := m.Log(); !strings.Contains(log, "INFO backups in the data directory") {
		t.Errorf("the usual place of backups is not logged at INFO:\n%s", log)
	}
}

func TestPeerPortAsEndpoint(t *testing.T) {
	t.Parallel()
	peer := server.FreeAddr(t)
	server.Start(t, server.Options{Peer: peer})
	out, _ := server.TryPando(t, "--timeout=1m", "--total-timeout=1m", "--endpoints", peer, "get", "/k")
	if !strings.Contains(out, "not a peer port") {
		t.Error(out)
	}
}
