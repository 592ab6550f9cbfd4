package takeover

import (
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/fixtures"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func directoryOf238(t *testing.T) string {
	return filepath.Join(fixtures.Unpack(t, fixtures.Etcd238), "snap")
}

// checkClosed expects that a member responds as etcd 2.3 does, and keeps the way back open.
func checkClosed(t *testing.T, s *server.Server) {
	t.Helper()
	if version := server.Get(t, s.Endpoint+"/version"); !strings.Contains(version, `"etcdserver":"2.3.8"`) {
		t.Error(version)
	}
	if _, err := content.Connect(t, s.Endpoint).Put(t.Context(), "stray", "1"); err == nil || !strings.Contains(err.Error(), "--enable-v3") {
		t.Errorf("a stray put: %v", err)
	}
	if found, _ := filepath.Glob(filepath.Join(s.Dir, "member", "snap", "db")); found != nil {
		t.Errorf("etcd 2.3 cannot go on beside %s", found)
	}
}

func checkOpen(t *testing.T, s *server.Server) {
	t.Helper()
	if version := server.Get(t, s.Endpoint+"/version"); !strings.Contains(version, `"etcdserver":"3.`) {
		t.Error(version)
	}
	must.Return(t)(content.Connect(t, s.Endpoint).Put(t.Context(), "wanted", "1"))
}

func TestV3StaysClosedUntilItIsAskedFor(t *testing.T) {
	t.Parallel()
	o := server.Options{Dir: directoryOf238(t), Name: "node0"}
	for range 2 { // at the second start, no member's record is etcd's
		s := server.Start(t, o)
		checkClosed(t, s)
		if out, status := server.TryPando(t, "--endpoints", s.Endpoint, "share", "/s"); status == 0 || !strings.Contains(out, "--enable-v3") {
			t.Errorf("a share: status %d: %s", status, out)
		}
		s.Kill()
	}
	for _, o.Args = range [][]string{{"--enable-v3"}, nil} { // once v3 is in use, it needs no flag
		s := server.Start(t, o)
		checkOpen(t, s)
		s.Kill()
	}
}

func TestV3StaysClosedAfterARestore(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "restored")
	server.Pando(t, "restore", directoryOf238(t), "--data-dir", dir)
	checkClosed(t, server.Start(t, server.Options{Dir: dir}))
}

func TestV3StaysOpenAfterAnEarlierMove(t *testing.T) {
	need.Long(t)
	t.Parallel()
	o := server.Options{Binary: server.LastRelease(t), Dir: directoryOf238(t), Name: "node0"}
	must.Succeed(t, server.Start(t, o).Stop())
	o.Binary = ""
	checkOpen(t, server.Start(t, o))
}
