package dbfile

import (
	"maps"
	"os"
	"os/exec"
	"reflect"
	"syscall"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/internal/host/fsys"
	"pando/test/harness/need"
)

// ranApart runs a test in a process of its own, because limitFiles would hit the files of go test.
// In that process it returns false.
func ranApart(t *testing.T) bool {
	need.Test(t, need.Linux())
	const apart = "PANDO_TEST_APART"
	if os.Getenv(apart) != "" {
		return false
	}
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), apart+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return true
}

// limitFiles makes each write of this process beyond an offset fail, also within a file.
func limitFiles(t *testing.T, offset int64) (lift func()) {
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &before); err != nil {
		t.Fatal(err)
	}
	set := func(limit uint64) {
		if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: limit, Max: before.Max}); err != nil {
			t.Error(err)
		}
	}
	set(uint64(offset))
	return func() { set(before.Cur) }
}

func keysIn(tx backend.UnsafeReader) map[string]string {
	all := map[string]string{}
	_ = tx.UnsafeForEach(schema.Key, func(k, v []byte) error { all[string(k)] = string(v); return nil })
	return all
}

// TestCommitsAreRepeated: commits fail at any page. None loses a write, or spoils the file or what a
// reader has begun to read.
func TestCommitsAreRepeated(t *testing.T) {
	if ranApart(t) {
		return
	}
	g, repeated := newRig(t), 0
	g.commit()
	for range 20 {
		reader := g.ConcurrentReadTx()
		before := keysIn(reader)
		lift := limitFiles(t, g.random.Int64N(g.Size()))
		g.onFull = func(commit func() error) error {
			repeated++
			if err := commit(); !fsys.NoRoom(err) {
				return err
			}
			lift()
			return commit()
		}
		g.writeSome()
		g.commit()
		lift()
		g.crash()
		if !maps.Equal(keysIn(reader), before) {
			t.Error("the keys of a reader have changed")
		}
		reader.RUnlock()
	}
	err := g.current.Load().redo.db.View(func(tx *bolt.Tx) (last error) {
		for last = range tx.Check() {
		}
		return last
	})
	if err != nil || repeated == 0 {
		t.Errorf("after %d repeated commits: %v", repeated, err)
	}
}

// TestARepeatedCommitHasItsIndex, also if it failed to make the file longer. One that changes
// nothing needs no room.
func TestARepeatedCommitHasItsIndex(t *testing.T) {
	if ranApart(t) {
		return
	}
	g, hook, repeated := newRig(t), new(indexHook), 0
	g.locked(func(backend.BatchTx) { g.current.Load().hooks = hook })
	g.commit()
	lift := limitFiles(t, 0)
	defer lift()
	g.onFull = func(commit func() error) error { repeated++; lift(); return commit() }
	if g.commit(); repeated != 0 {
		t.Fatal("a commit without a change has waited")
	}
	hook.index.Store(7)
	large := make([]byte, 17<<20) // more than bbolt adds to a file at a time
	g.locked(func(tx backend.BatchTx) { tx.UnsafePut(schema.Auth, []byte("large"), large) })
	g.model["meta/consistent_index"], g.model["auth/large"] = "7", string(large)
	if g.commit(); repeated != 1 {
		t.Fatalf("%d commits were repeated", repeated)
	}
	g.crash()
}

// TestACopyWithoutRoom: a defragmentation fails if its last commit does, and the file goes on.
func TestACopyWithoutRoom(t *testing.T) {
	if ranApart(t) {
		return
	}
	g, lift := newRig(t), func() {}
	g.step = func() error {
		if !g.writing.TryLock() { // the last step
			lift = limitFiles(t, 0)
			return nil
		}
		g.writing.Unlock()
		g.writeSome()
		return nil
	}
	err := g.Defragment(t.Context(), g)
	if lift(); !fsys.NoRoom(err) {
		t.Fatal(err)
	}
	g.commit()
	g.crash()
}

// forgetfulDisk fails every write to a file that has been replaced, much as gocryptfs does.
type forgetfulDisk struct {
	anyDisk
	old *bolt.DB
}

func (d forgetfulDisk) Replaced() {
	writeAt := reflect.ValueOf(d.old).Elem().FieldByName("ops").FieldByName("writeAt").Addr().UnsafePointer()
	*(*func([]byte, int64) (int, error))(writeAt) = func([]byte, int64) (int, error) { return 0, syscall.ENOENT }
}

func TestAReplacedFileNeedsNoCommit(t *testing.T) {
	g := newRig(t)
	old := g.current.Load()
	if err := g.Defragment(t.Context(), forgetfulDisk{old: old.redo.db}); err != nil {
		t.Fatal(err)
	}
	<-g.previous
	if old.lost == nil {
		t.Error("no commit has failed")
	}
	g.writeSome()
	g.commit()
	g.crash()
}
