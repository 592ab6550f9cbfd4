package v3

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestSnapshotIsEtcds: what `etcdctl snapshot save` gets, etcd restores and starts on.
func TestSnapshotIsEtcds(t *testing.T) {
	need.Long(t)
	t.Parallel()
	need.Test(t, need.Program("etcd", "etcdctl"))
	s := start(t, "")
	at, file, dir := "--endpoints="+s.Endpoint, filepath.Join(t.TempDir(), "saved"), filepath.Join(t.TempDir(), "restored")
	c := connect(t, s)
	for i := range 3000 { // more than one message has room for
		if _, err := c.Put(t.Context(), fmt.Sprint("k", i%1000), fmt.Sprintf("%0500d", i)); err != nil {
			t.Fatal(err)
		}
	}
	before := server.RealEtcdctl(t, "3", at, "get", "--prefix", "k")
	server.RealEtcdctl(t, "3", at, "snapshot", "save", file)
	server.RealEtcdctl(t, "3", at, "compaction", "2000", "--physical")
	server.RealEtcdctl(t, "3", at, "defrag")
	if after := server.RealEtcdctl(t, "3", at, "get", "--prefix", "k"); after != before {
		t.Error("the keys are others after a defragmentation")
	}
	peer := "http://" + server.FreeAddr(t)
	server.RealEtcdctl(t, "3", "snapshot", "restore", file, "--data-dir", dir, "--name", "default",
		"--initial-cluster", "default="+peer, "--initial-advertise-peer-urls", peer)
	theirs := server.Start(t, server.Options{Binary: "etcd", Dir: dir, Peer: peer[len("http://"):], Args: []string{"--enable-v2"}})
	if got := server.RealEtcdctl(t, "3", "--endpoints="+theirs.Endpoint, "get", "--prefix", "k"); got != before {
		t.Errorf("etcd has other keys: %d bytes, not %d", len(got), len(before))
	}
}

// TestEmptySnapshotIsEtcds: a backup before the first write can be restored, too.
func TestEmptySnapshotIsEtcds(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd", "etcdctl"))
	s := start(t, "")
	file, dir, peer := filepath.Join(t.TempDir(), "saved"), filepath.Join(t.TempDir(), "restored"), "http://"+server.FreeAddr(t)
	server.RealEtcdctl(t, "3", "--endpoints="+s.Endpoint, "snapshot", "save", file)
	server.RealEtcdctl(t, "3", "snapshot", "restore", file, "--data-dir", dir, "--name", "default",
		"--initial-cluster", "default="+peer, "--initial-advertise-peer-urls", peer)
	theirs := server.Start(t, server.Options{Binary: "etcd", Dir: dir, Peer: peer[len("http://"):], Args: []string{"--enable-v2"}})
	if got := server.RealEtcdctl(t, "3", "--endpoints="+theirs.Endpoint, "get", "--prefix", ""); got != "" {
		t.Errorf("etcd has keys: %s", got)
	}
	if left, err := filepath.Glob(filepath.Join(s.Dir, "member", "snap", "*")); err != nil || slices.ContainsFunc(left, func(name string) bool { return !strings.HasSuffix(name, ".snap") }) {
		t.Errorf("in the data directory there are %q, %v", left, err)
	}
}
