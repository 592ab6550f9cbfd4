//go:build long

package fault

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/test/harness/keys"
	"pando/test/harness/server"
)

// A directory that is copied while the server writes, snapshots first and then the log, is a backup: it holds at least
// all that had been acknowledged before.
func TestCopyOfARunningServer(t *testing.T) {
	t.Parallel()
	s, c := server.Start(t, server.Options{Args: []string{"--snapshot-count", "50"}}), content{}
	index := c.fill(t, s, 100)
	client := keys.New(s.Endpoint, 1)
	defer client.Close()
	var written atomic.Int64
	stop := server.Repeat(t, 0, func(n int) {
		a, err := client.Do(t.Context(), http.MethodPut, keys.Path("/during"), keys.Form("value", fmt.Sprint(n)))
		if err != nil || !a.OK() {
			t.Errorf("the server has stopped writing: %v, %v", a, err)
		}
		written.Store(int64(n))
	})
	server.Until(t, "a write", func() bool { return written.Load() > 0 })
	first := int(written.Load())
	dir, err := tryCopyTo(t, s.Dir) // in the order of names: snap, then wal
	for tries := 1; errors.Is(err, fs.ErrNotExist) && tries < 50; tries++ {
		dir, err = tryCopyTo(t, s.Dir) // a snapshot was purged, or given its name, before it was read
	}
	if err != nil {
		t.Fatal(err)
	}
	stop()
	server.Put(t, s.Endpoint, "/after", "the copy")
	copied := server.Start(t, server.Options{Dir: dir})
	a := server.Do(t, copied.Endpoint, http.MethodGet, keys.Path("/during"))
	if !a.OK() {
		t.Fatalf("/during: %s", a)
	}
	if n, err := strconv.Atoi(a.Node.Value); err != nil || n < first {
		t.Errorf("%d was acknowledged before the copy, which has %s", first, a)
	}
	c["/during"] = a.Node.Value
	c.served(t, copied, index)
}

// Tools that read the directory of a running server (etcdctl backup) take the commit index in the log at its word. So it
// covers a write as soon as that is answered, also when nothing follows.
func TestCommitIndexIsStored(t *testing.T) {
	s, c := server.Start(t, server.Options{}), content{}
	for i := range 10 {
		c.fill(t, s, 1)
		if committed, last := stored(t, s.Dir); committed != last {
			t.Fatalf("after write %d the log goes to %d and says that it is committed up to %d", i, last, committed)
		}
	}
}

// stored reads from a copy of the log which entry is the last, and which is the last that it says to be committed.
func stored(t *testing.T, dir string) (committed, last uint64) {
	t.Helper()
	log, err := wal.Look(fsys.OS, filepath.Join(copyTo(t, dir), "member", "wal"), wal.Position{}, wal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	w, err := log.Open()
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return log.Replay.State.Commit, log.Replay.Entries[len(log.Replay.Entries)-1].Index
}
