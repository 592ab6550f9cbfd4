package v3

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// restoreEtcd starts an etcd on what etcdctl restores from a file.
func restoreEtcd(t *testing.T, file string) *cluster.Member {
	t.Helper()
	c := cluster.New(t, cluster.Options{Size: 1, Binary: cluster.At(t, "etcd"), Direct: true})
	m := c.Members()[0]
	server.RealEtcdctl(t, "3", "snapshot", "restore", file, "--data-dir", m.Dir, "--name", m.Name,
		"--initial-cluster", c.InitialCluster(), "--initial-advertise-peer-urls", m.PeerURL)
	m.Start()
	return m
}

// TestSnapshotIsEtcds: what `etcdctl snapshot save` gets, etcd restores and starts on.
func TestSnapshotIsEtcds(t *testing.T) {
	need.Long(t)
	t.Parallel()
	need.Test(t, need.Program("etcd", "etcdctl"))
	s := start(t, "")
	at, file := "--endpoints="+s.Endpoint, filepath.Join(t.TempDir(), "saved")
	c := connect(t, s)
	for i := range 300 { // more than one message has room for
		if _, err := c.Put(t.Context(), fmt.Sprint("k", i%100), fmt.Sprintf("%05000d", i)); err != nil {
			t.Fatal(err)
		}
	}
	before := server.RealEtcdctl(t, "3", at, "get", "--prefix", "k")
	server.RealEtcdctl(t, "3", at, "snapshot", "save", file)
	server.RealEtcdctl(t, "3", at, "compaction", "200", "--physical")
	server.RealEtcdctl(t, "3", at, "defrag")
	if after := server.RealEtcdctl(t, "3", at, "get", "--prefix", "k"); after != before {
		t.Error("the keys are others after a defragmentation")
	}
	theirs := restoreEtcd(t, file)
	if got := server.RealEtcdctl(t, "3", "--endpoints="+theirs.Endpoint, "get", "--prefix", "k"); got != before {
		t.Errorf("etcd has other keys: %d bytes, not %d", len(got), len(before))
	}
}

// TestEmptySnapshotIsEtcds: a backup before the first write can be restored, too.
func TestEmptySnapshotIsEtcds(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd", "etcdctl"))
	s := start(t, "")
	file := filepath.Join(t.TempDir(), "saved")
	server.RealEtcdctl(t, "3", "--endpoints="+s.Endpoint, "snapshot", "save", file)
	theirs := restoreEtcd(t, file)
	if got := server.RealEtcdctl(t, "3", "--endpoints="+theirs.Endpoint, "get", "--prefix", ""); got != "" {
		t.Errorf("etcd has keys: %s", got)
	}
	if left, err := filepath.Glob(filepath.Join(s.Dir, "member", "snap", "*")); err != nil || slices.ContainsFunc(left, func(name string) bool { return !strings.HasSuffix(name, ".snap") }) {
		t.Errorf("in the data directory there are %q, %v", left, err)
	}
}
