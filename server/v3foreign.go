package server

import (
	"os"
	"path/filepath"
	"strings"

	"pando/internal/host/datadir"
)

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
	if s.machine.Database().IsOpen() {
		return nil
	}
	return []string{filepath.Join(s.cfg.DataDir, datadir.Member+datadir.KeptSuffix, datadir.Snap, datadir.Database)}
}
