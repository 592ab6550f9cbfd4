package backup_test

import (
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestRestoreDoesNotGoBackBehindAnEarlierRestore(t *testing.T) {
	need.Long(t)
	for name, aside := range map[string]string{"beside": ".old", "within": "/.keep/old"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, monday, tuesday, wednesday := newPath(t), newPath(t), newPath(t), newPath(t)
			s := server.Start(t, server.Options{})
			clitest.Run(t, s, "set /a monday", "backup "+monday, "set /a tuesday", "backup "+tuesday)
			snapshot := saved(t, s)
			must.Succeed(t, s.Stop(), os.Rename(s.Dir, dir+".first"))
			pando(t, "restore", tuesday, "--data-dir", dir) // data that was never restored stops nothing

			s = server.Start(t, server.Options{Dir: dir})
			token := server.Put(t, s.Endpoint, "/a", "wednesday").Node.ModifiedIndex
			clitest.Run(t, s, "backup "+wednesday)
			s.Kill()
			moving := newPath(t)
			must.Succeed(t, os.Rename(dir, moving), os.MkdirAll(filepath.Dir(dir+aside), 0o700), os.Rename(moving, dir+aside))
			must.Succeed(t, os.WriteFile(dir+aside+"/member/snap/00000000000000ff-00000000000000ff.snap", []byte("damaged"), 0o600))

			for _, source := range []string{monday, tuesday, snapshot, dir + ".first"} {
				refused(t, "--bump-index 200000000", "restore", source, "--data-dir", dir+"/")
			}
			pando(t, "restore", monday, "--data-dir", dir, "--bump-index", "200000000")
			s = server.Start(t, server.Options{Dir: dir})
			if next := server.Put(t, s.Endpoint, "/a", "thursday").Node.ModifiedIndex; next <= token {
				t.Errorf("index %d follows index %d", next, token)
			}

			// A backup from after the earlier restore needs no flag.
			s.Kill()
			must.Succeed(t, os.Rename(dir+aside, moving), os.RemoveAll(dir), os.Rename(moving, dir+".old"))
			pando(t, "restore", wednesday, "--data-dir", dir)
		})
	}
}
