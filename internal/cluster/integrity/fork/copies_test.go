package fork

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"go.uber.org/zap"

	"pando/internal/host/diskspace"
	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/internal/v3db"
	"pando/store"
	"pando/store/share"
)

const (
	segmentName  = "0000000000000000-0000000000000000.wal"
	snapshotName = "0000000000000001-0000000000000005.snap"
	fileBytes    = 1000
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newCopies belongs to a member with a snapshot and a log.
func newCopies(t *testing.T) *copies {
	c := &copies{
		disk: fsys.OS, dataDir: t.TempDir(), walDir: t.TempDir(), database: new(v3db.Database),
		free: diskspace.Free, link: os.Link,
	}
	must(t, os.MkdirAll(c.member("snap"), 0o700))
	fill(t, filepath.Join(c.walDir, segmentName))
	fill(t, c.member("snap", snapshotName))
	return c
}

func fill(t *testing.T, name string) { must(t, os.WriteFile(name, make([]byte, fileBytes), 0o600)) }

func withDatabase(t *testing.T) *copies {
	c := newCopies(t)
	sharing := share.New(store.New(store.Options{}))
	c.database = v3db.New(databaseIn(c.dataDir), sharing, v3db.Options{Logger: zap.NewNop()})
	must(t, c.database.Begin(0, 4, false))
	must(t, c.database.Open(5, 1))
	t.Cleanup(func() { c.database.Close() })
	c.database.Commit()
	return c
}

// shared reports whether a file has a second name.
func shared(t *testing.T, name string) bool {
	info, err := os.Stat(name)
	must(t, err)
	return info.Sys().(*syscall.Stat_t).Nlink > 1
}

// adding leaves the copies with the wanted indexes.
func adding(t *testing.T, c *copies, index, term uint64, want ...uint64) string {
	t.Helper()
	dir, err := c.add(index, term)
	var got []uint64
	for _, k := range c.list() {
		got = append(got, k.index)
	}
	if !slices.Equal(got, want) || slices.Contains(want, index) != (err == nil) {
		t.Fatalf("got %v, %v, want %v", got, err, want)
	}
	return dir
}

func TestFirstCopyOfATermStays(t *testing.T) {
	c := newCopies(t)
	adding(t, c, 10, 1, 10)
	adding(t, c, 10, 2, 10) // another leader tries again
	adding(t, c, 11, 1, 10, 11)
	adding(t, c, 12, 1, 10, 12)
	dir := adding(t, c, 20, 2, 10, 20)
	adding(t, c, 30, 3, 10, 20, 30)
	adding(t, c, 31, 3, 10, 20, 30, 31)
	adding(t, c, 40, 4, 20, 30, 40)
	must(t, os.Rename(dir, dir+".mine"))
	adding(t, c, 50, 5, 30, 40, 50)
	_, err := os.Stat(dir + ".mine/member/wal/" + segmentName)
	must(t, err)
}

func TestOnlyTheLogIsCopied(t *testing.T) {
	dir := adding(t, withDatabase(t), 10, 1, 10)
	for name, want := range map[string]bool{"snap/db": true, "snap/" + snapshotName: true, "wal/" + segmentName: false} {
		if got := shared(t, dir+"/member/"+name); got != want {
			t.Errorf("%s is a link: %v", name, got)
		}
	}
}

func TestFileSystemWithoutLinks(t *testing.T) {
	c := withDatabase(t)
	c.link = func(string, string) error { return syscall.EPERM }
	dir := adding(t, c, 10, 1, 10)
	index, err := v3db.IndexOf(databaseIn(dir))
	tree, _ := os.ReadFile(dir + "/member/snap/" + snapshotName)
	if err != nil || index != 5 || len(tree) != fileBytes {
		t.Errorf("the database has index %d, %v; the snapshot has %d bytes", index, err, len(tree))
	}
}

func TestCrashLeavesNoLinkToTheLiveDatabase(t *testing.T) {
	c := withDatabase(t)
	for steps, finished := 0, false; !finished; steps++ {
		left := steps
		c.disk = fsystest.Hook(fsys.OS, func(fsystest.Call) error {
			left--
			if left < 0 {
				return syscall.EIO
			}
			return nil
		})
		_, err := c.add(10, 1)
		finished, c.disk = err == nil, fsys.OS
		c.removeUnfinished()
		if names, _ := filepath.Glob(c.member("replaced*")); len(names) > 0 {
			t.Fatalf("a crash after %d steps leaves %v", steps, names)
		}
	}
	adding(t, c, 10, 1, 10)
	must(t, os.Remove(databaseIn(c.dataDir)))
	fill(t, databaseIn(c.dataDir))
	c.removeUnfinished()
	if len(c.list()) != 1 {
		t.Error("the copy of a database that was replaced is gone")
	}
}

func TestCopiesLeaveRoomForOneSnapshot(t *testing.T) {
	c := newCopies(t)
	needs := func(bytes int64) {
		t.Helper()
		for spare, want := range map[int64]bool{bytes: false, bytes - 1: true} {
			c.free = func(...string) int64 { return diskspace.LeftByCopies + spare }
			if c.crowded() != want {
				t.Errorf("with %d bytes to spare, crowded is not %v", spare, want)
			}
		}
	}
	needs(fileBytes)
	fill(t, databaseIn(c.dataDir))
	fill(t, c.member("snap", snapshotName+".broken"))
	needs(2 * fileBytes)
	fill(t, c.member("snap", "incoming.snap.part"))
	needs(fileBytes)
}
