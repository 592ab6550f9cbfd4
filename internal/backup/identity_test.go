package backup_test

import (
	"path/filepath"
	"testing"

	"pando/config"
	"pando/internal/backup"
	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/test/harness/server"
)

// Patroni ignores a cluster that has a known ID and a lower term, so a restore must not reuse an ID.
func TestRestoreMakesANewClusterID(t *testing.T) {
	const token = "own"
	s := server.Start(t, server.Options{})
	file := filepath.Join(t.TempDir(), "all.snap")
	pando(t, "--endpoints", s.Endpoint, "backup", file)
	s.Stop()

	const one, two = "a=http://a:2380", "a=http://a:2380,b=http://b:2380"
	restored := func(name, members, token string) uint64 {
		r := backup.Restore{File: file, DataDir: filepath.Join(t.TempDir(), name), Name: name, Token: token}
		if err := r.Prepare(members, ""); err != nil {
			t.Fatal(err)
		}
		if err := r.Run(); err != nil {
			t.Fatal(err)
		}
		return clusterID(t, r.DataDir)
	}
	first, second := restored("a", one, token), restored("a", one, token)
	if first == second {
		t.Error("a single member has got the ID of its earlier restore")
	}
	id := restored("a", two, token)
	if id == bootstrappedID(t, two, token) {
		t.Error("the restore has the ID of a cluster that was bootstrapped with the same flags")
	}
	if id != restored("b", two, token) {
		t.Error("two members of one restore have different cluster IDs")
	}
	if id == restored("a", two, "new") {
		t.Error("a new token has not changed the ID")
	}
}

// Without --initial-cluster, a restore leaves the IDs to the server's first start.
func TestRepeatedRestoreGetsANewIDFromTheTokenOrTheIndex(t *testing.T) {
	s := server.Start(t, server.Options{})
	file := filepath.Join(t.TempDir(), "all.snap")
	pando(t, "--endpoints", s.Endpoint, "backup", file)
	peer, other := server.FreeAddr(t), server.FreeAddr(t)
	restored := func(token, bump string) uint64 {
		dir := filepath.Join(t.TempDir(), "data")
		pando(t, "restore", file, "--data-dir", dir, "--bump-index", bump)
		m := server.Launch(t, server.Options{Dir: dir, Name: "a", Peer: peer, Args: []string{
			"--initial-cluster", "a=http://" + peer + ",b=http://" + other, "--initial-cluster-token", token,
		}})
		m.AwaitLog(t, "restored from a backup")
		m.Kill()
		return clusterID(t, dir)
	}
	first := restored("one", "1")
	if first != restored("one", "1") || first == restored("two", "1") || first == restored("one", "2") {
		t.Error("the cluster ID does not follow from the token and the raised index")
	}
}

func bootstrappedID(t *testing.T, cluster, token string) uint64 {
	members, err := config.ParseCluster(cluster)
	if err != nil {
		t.Fatal(err)
	}
	var ids []uint64
	for _, m := range members {
		ids = append(ids, config.MemberID(m.PeerURLs, token))
	}
	return config.ClusterID(ids)
}

func clusterID(t *testing.T, dataDir string) uint64 {
	log, err := wal.Look(fsys.OS, filepath.Join(dataDir, "member", "wal"), wal.Position{}, wal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	return log.Replay.Metadata.ClusterID
}
