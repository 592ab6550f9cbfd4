package takeover

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/fixtures"
	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestWithoutDatabase: somebody who has moved the database away gets the keys of the v2 API alone. How much of the other there
// is gets said.
func TestWithoutDatabase(t *testing.T) {
	const said = `"entries": 11, "by kind": "alarm: 1, auth_role_add: 1, auth_role_grant_permission: 1, auth_user_add: 1, ` +
		`auth_user_grant_role: 1, compaction: 1, delete_range: 1, lease_grant: 1, put: 2, txn: 1"`
	each(t, func(name string) bool { return name == "nosnap" }, func(t *testing.T, v fixtures.Variant, archive string) {
		if err := os.Remove(filepath.Join(v.Dir, "member", "snap", "db")); err != nil && archive != fixtures.Etcd238 {
			t.Fatal(err)
		}
		s := start(t, v)
		server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/")) // keys are served when all of it was said
		log := s.Log()
		if of3 := archive != fixtures.Etcd238; strings.Contains(log, said) != of3 {
			t.Errorf("of etcd 3: %v; the log says\n%s", of3, log)
		}
	})
}

// TestTakenOverByAnEarlierVersion: versions that knew no v3 API left the database in the directory that is kept. Its keys may be
// in use elsewhere, so nothing is served beside them before somebody has moved them away.
func TestTakenOverByAnEarlierVersion(t *testing.T) {
	need.Long(t)
	eachBoth(t, func(t *testing.T, b *both) {
		member := filepath.Join(b.dir, "data", "member")
		database, kept := filepath.Join(b.dir, "db"), member+".before-pando/snap/db"
		if err := os.Rename(member+"/snap/db", database); err != nil {
			t.Fatal(err)
		}
		b.start(t)
		if err := errors.Join(b.Stop(), os.Rename(database, kept)); err != nil {
			t.Fatal(err)
		}
		b.start(t, "--enable-v3")
		b.checkV2(t, 3) // two starts, and a version of the cluster that etcd 2.3 knows
		put := func() error { _, err := content.Connect(t, b.Endpoint).Put(t.Context(), "a", "1"); return err }
		if err := put(); err == nil || !strings.Contains(err.Error(), kept) {
			t.Errorf("a put: %v", err)
		}
		if err := os.Remove(kept); err != nil {
			t.Fatal(err)
		}
		if err := put(); err != nil {
			t.Errorf("without the file: %v", err)
		}
	})
}
