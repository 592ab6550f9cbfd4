//go:build long

package takeover

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/test/harness/fixtures"
	"pando/test/harness/server"
)

// A directory of etcd 3.x is exchanged for a new one and kept, also when the server is killed on the way.
func TestEtcd3DirectoriesAreKept(t *testing.T) {
	t.Parallel()
	served := func(name string) bool { return name == "nosnap" || name == "snap" }
	for _, stage := range []string{"member.pando-new", "member.before-pando"} {
		t.Run("killed at "+stage, func(t *testing.T) {
			each(t, served, func(t *testing.T, v fixtures.Variant, archive string) {
				if archive == fixtures.Etcd238 {
					start(t, v)
					if exists(t, v.Dir, "member.before-pando") {
						t.Error("a directory of etcd 2.3 is used in place")
					}
					return
				}
				member := filepath.Join(v.Dir, "member")
				original := server.Checksums(t, member)
				s := server.Launch(t, server.Options{Dir: v.Dir, Name: "node0"})
				awaitDirectory(t, s, filepath.Join(v.Dir, stage))
				s.Kill()

				for range 2 {
					s = start(t, v)
					checkValues(t, s, v)
					if err := s.Stop(); err != nil {
						t.Error(err)
					}
					if kept := server.Checksums(t, member+".before-pando"); !maps.Equal(kept, original) {
						t.Errorf("kept are %q", slices.Sorted(maps.Keys(kept)))
					}
				}
				if exists(t, v.Dir, "member.pando-new") || exists(t, v.Dir, "member.before-pando.2") || !exists(t, member, "snap", "db") {
					t.Error("there is something that should not be there, or no database")
				}
			})
		})
	}
}

func exists(t *testing.T, path ...string) bool {
	t.Helper()
	_, err := os.Stat(filepath.Join(path...))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return err == nil
}

// awaitDirectory looks for a directory without a pause: it may be gone in a millisecond. It gives up when the server
// serves.
func awaitDirectory(t *testing.T, s *server.Server, dir string) {
	t.Helper()
	for deadline := time.Now().Add(server.Patience); !exists(t, dir); {
		if strings.Contains(s.Log(), "published") || time.Now().After(deadline) {
			return
		}
	}
}
