package server

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// adoptV3 is called when the snapshot at that index was restored. etcd 3.x says in none of its snapshots that a database with
// the keys of the v3 API belongs to it; one that reaches as far does.
func (m *machine) adoptV3(snapshot uint64) error {
	if m.store.View().V3 {
		return nil
	}
	found, err := m.v3.Found(snapshot)
	if found {
		m.store.AdoptV3()
		m.adopted = true
	}
	return err
}

// keepsVersion reports whether a cluster with v3 keys goes on with the version it has. etcd 3.x set it, and goes on from no lower one.
func keepsVersion(version string) bool { return version != "" && !strings.HasPrefix(version, "2.") }

// foreignKeys is the file in which etcd 3 kept its keys, and from which they were not taken over: "" if there is none.
func (s *server) foreignKeys() string {
	for _, file := range s.etcd3Databases() {
		if _, err := os.Stat(file); err == nil {
			return file
		}
	}
	return ""
}

// etcd3Databases are the places where etcd 3 may have left keys that are not served. Earlier versions took over its v2 keys alone;
// what came later is not in the log any more, or was never written there.
func (s *server) etcd3Databases() []string {
	if s.machine.v3.IsOpen() {
		return nil
	}
	return []string{filepath.Join(s.cfg.DataDir, "member.before-pando", "snap", "db")}
}

var errNoDatabase = errors.New("it needs the keys of the v3 API, and this member does not have them. " +
	"Remove the member from the cluster, delete its data directory and add it again")

// requireDatabase comes before an entry that needs the database.
func (m *machine) requireDatabase(index, term uint64) error {
	switch {
	case m.v3 == nil || m.v3.IsOpen():
		return nil
	case m.fromStart: // etcd's log has no opening entry
		m.store.AdoptV3()
		m.adopted = true
		return m.v3.Open(index-1, term)
	case m.store.WrittenByEtcd():
		return nil
	}
	return errNoDatabase
}

// JoinBySnapshot implements raft.Hooks.
func (m *machine) JoinBySnapshot() bool { return m.store.View().V3 || m.gaveUp.Load() }
