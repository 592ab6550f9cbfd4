//go:build long

package offsite

import (
	"path"
	"strings"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The writer of one timeline changes between 1.3.0 and this release, as the leader of a mixed
// cluster does. Each removes the other's chains, and restores from them.
func TestBucketSharedWith13(t *testing.T) {
	t.Parallel()
	b, old := bucket.Start(t), server.Release(t, "1.3.0")
	o := server.Options{Dir: t.TempDir(), Peer: server.FreeAddr(t), Client: server.FreeAddr(t)}
	write := func(binary, value string, flags ...string) *server.Server {
		o.Binary, o.Args = binary, b.Flags(flags...)
		s := server.Start(t, o)
		server.Put(t, s.Endpoint, "/k", value)
		awaitUpload(t, s)
		awaitUpload(t, s) // an idle round
		return s
	}
	restores := func(binary, want string) {
		t.Helper()
		dir := t.TempDir()
		must.Run(t, binary, "restore", b.URL, "--backup-key", b.Key, "--data-dir", dir)
		expectValue(t, server.Start(t, server.Options{Dir: dir}), want)
	}
	write("", "first").Kill()
	restores(old, "first")

	first := path.Dir(b.Objects("base")[0])
	s := write(old, "second", "--backup-every=1s", "--backup-keep=1")
	poll(t, "the removal by 1.3.0", func() bool { return b.Objects(first+"/about") == nil })
	s.Kill()
	if b.Objects(first+"/alive") == nil {
		t.Fatal("no sign of life is left, so the rest proves nothing")
	}
	restores(server.Build(t), "second")

	last := b.Objects("base")
	s = write("", "third", "--backup-every=1s", "--backup-url="+b.URL+"&keep=1s")
	poll(t, "the removal", func() bool { return b.Objects(first) == nil && b.Objects(last[0]) == nil })
	s.Kill()
	if strings.Contains(s.Log(), "another cluster") || strings.Contains(s.Log(), "cannot read") {
		t.Error("the chains of 1.3.0 cause a complaint")
	}
	write(old, "fourth").Kill()
	expectValue(t, server.Start(t, server.Options{Args: b.Flags("--restore=latest")}), "fourth")
}
