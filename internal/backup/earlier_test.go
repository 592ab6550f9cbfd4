package backup_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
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

func TestIndexRisesWithEachRestoreOfASnapshotWithoutV2Data(t *testing.T) {
	for name, flags := range map[string]string{
		"by default":        "",
		"by a small jump":   "--bump-index 1000",
		"beside a revision": "--bump-revision 1000 --mark-compacted",
		"without any jump":  "--bump-index 0",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := server.Start(t, server.Options{})
			var token uint64
			for range 2 {
				clitest.Run(t, s, "set --v3 /a 1")
				file, newDisk := saved(t, s), newPath(t)
				s.Kill()
				pando(t, append([]string{"restore", file, "--data-dir", newDisk}, strings.Fields(flags)...)...)
				s = server.Start(t, server.Options{Dir: newDisk})
				next := server.Put(t, s.Endpoint, "/lock", "held").Node.ModifiedIndex
				if next <= token {
					t.Errorf("index %d follows index %d", next, token)
				}
				token = next
				clitest.Run(t, s, "rm /lock")
			}
		})
	}
}

func TestARaisedRevisionAlsoRaisesTheIndexOfASnapshotWithoutV2Data(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set --v3 /a 1")
	file := saved(t, s)
	var token uint64
	for _, jump := range []string{"1000", "200000000", "1000000000"} {
		s.Kill()
		newDisk := newPath(t)
		pando(t, "restore", file, "--data-dir", newDisk, "--bump-revision", jump, "--mark-compacted")
		s = server.Start(t, server.Options{Dir: newDisk})
		next := server.Put(t, s.Endpoint, "/lock", "held").Node.ModifiedIndex
		if next <= token {
			t.Errorf("after a jump of %s, index %d follows index %d", jump, next, token)
		}
		token = next
	}
}

// These are the flags of the manual's restore for Kubernetes.
func TestRestoreOfOnlyV3CanBeRepeatedWithARaisedRevision(t *testing.T) {
	t.Parallel()
	s, dir := server.Start(t, server.Options{}), newPath(t)
	clitest.Run(t, s, "set --v3 /a 1")
	restore := []string{"restore", saved(t, s), "--data-dir", dir, "--name", "m",
		"--initial-advertise-peer-urls", "http://" + server.FreeAddr(t)}
	raised := append(restore, "--bump-revision", "1000000000", "--mark-compacted")
	pando(t, raised...)
	must.Succeed(t, os.Rename(dir, dir+".old"))
	refused(t, "earlier restore", restore...)
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the refused restore has left %v", left)
	}
	pando(t, raised...)
}

// A member on a new disk sees no earlier restore, and so takes the default jump. If it formed one cluster
// with the members that have followed the advice, their revisions would differ.
func TestAdvisedRestoreFormsNoClusterWithADefaultRestore(t *testing.T) {
	need.Long(t)
	file, advised, unaware := newPath(t), newPath(t), newPath(t)
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set --v3 a 1", "backup "+file)
	s.Kill()
	restore := func(name, dir string, flags ...string) []string {
		const cluster = "a=http://127.0.0.1:1,b=http://127.0.0.1:2"
		return append([]string{"restore", file, "--name", name, "--data-dir", dir, "--initial-cluster", cluster}, flags...)
	}
	asFromBucket := strings.Fields("--bump-index 10000000 --bump-revision 1000000000 --mark-compacted")
	pando(t, restore("a", advised+".old", asFromBucket...)...)

	refusal, _ := server.TryPando(t, restore("a", advised)...)
	advice := regexp.MustCompile(`--bump-index \d+ --bump-revision \d+ --mark-compacted`).FindString(refusal)
	pando(t, restore("a", advised, strings.Fields(advice)...)...)
	pando(t, restore("b", unaware)...)
	if clusterID(t, advised) == clusterID(t, unaware) {
		t.Errorf("%s leads to the cluster ID of a restore without flags", advice)
	}
}
