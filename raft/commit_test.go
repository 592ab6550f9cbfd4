package raft

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/raft/wal"
)

// readBetweenWrites reads a file until two reads agree. On ext4 a read can return half of a
// concurrent write, even within a sector.
func readBetweenWrites(name string) ([]byte, error) {
	var last []byte
	for {
		b, err := os.ReadFile(name)
		if err != nil || bytes.Equal(b, last) {
			return b, err
		}
		last = b
	}
}

// storedCommit is what a copy of a member's directory, made now, says to be committed.
func storedCommit(t *testing.T, dir string) uint64 {
	t.Helper()
	logDir := t.TempDir()
	files, err := filepath.Glob(filepath.Join(dir, "member", "wal", "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		b, err := readBetweenWrites(name)
		if err == nil {
			err = os.WriteFile(filepath.Join(logDir, filepath.Base(name)), b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	log, err := wal.Look(fsys.OS, logDir, wal.Position{}, wal.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if n := uint64(len(log.Replay.Entries)); log.Replay.State.Commit > n {
		t.Errorf("entry %d is said to be committed, and there are %d", log.Replay.State.Commit, n)
	}
	return log.Replay.State.Commit
}

// Tools that copy the directory of a running member take the commit index in its log at its word.
// It covers a write as soon as that is answered, also when nothing follows: there is no tick here.
func TestTheLogSaysThatAnAnsweredWriteIsCommitted(t *testing.T) {
	dir := t.TempDir()
	syncs := 0
	cfg := withoutTicks(t, fsystest.Hook(fsys.OS, func(c fsystest.Call) error {
		if c.Kind == fsystest.Datasync {
			syncs++ // whoever writes has the log for itself
		}
		return nil
	}), dir)
	cfg.segmentSize = 64 << 10 // one is enough
	r := launch(t, cfg).ready()
	before := syncs
	for i := range 40 {
		r.mustPropose(fmt.Sprintf("%0*d", i*13, i)) // each ends somewhere else in a sector
		if got, want := storedCommit(t, dir), r.node.Status().Applied; got < want {
			t.Fatalf("write %d is answered at index %d, and the log says that %d is committed", i, want, got)
		}
	}
	if syncs -= before; syncs > 40 {
		t.Errorf("%d syncs for 40 writes", syncs)
	}
}

// In a cluster that holds for the member that answers. The others know a moment later.
func TestEveryLogOfAClusterSaysWhatIsCommitted(t *testing.T) {
	c := startTuned(t, func(_ uint64, cfg *Config) { cfg.segmentSize = 64 << 10 })
	for i := range 30 {
		id := three[i%3]
		c.rigs[id].mustPropose(fmt.Sprintf("%0*d", i*17, i))
		at := c.rigs[id].node.Status().Applied
		if got := storedCommit(t, c.dirs[id]); got < at {
			t.Fatalf("write %d is answered at index %d, and the log says that %d is committed", i, at, got)
		}
		for _, other := range three {
			c.until("the commit index of the others", func() bool { return storedCommit(t, c.dirs[other]) >= at })
		}
	}
}

// A tick has the disk write a commit index. The applier must not skip its own, later one meanwhile.
func TestACommitIndexIsStoredWhileAnotherIsBeingWritten(t *testing.T) {
	var hold atomic.Bool
	held, release := make(chan struct{}), make(chan struct{})
	log, err := wal.Create(fsystest.Hook(fsys.OS, func(c fsystest.Call) error {
		if c.Kind == fsystest.Write && hold.CompareAndSwap(true, false) {
			close(held)
			<-release
		}
		return nil
	}), filepath.Join(t.TempDir(), "wal"), wal.Metadata{NodeID: 1}, wal.Options{SegmentSize: 64 << 10, Inline: true})
	must(t, err)
	defer log.Close()
	d := newDisk(&Node{sm: &list{}}, log, wal.HardState{})

	hold.Store(true)
	var writers sync.WaitGroup
	writers.Go(func() { d.take(diskWork{note: 1}) })
	<-held
	writers.Go(func() {
		for range 100 {
			runtime.Gosched() // storeCommit has time to give up, if it does
		}
		close(release)
	})
	d.storeCommit(2)
	if got := d.commit.Load(); got != 2 {
		t.Errorf("the log says that %d is committed, want 2", got)
	}
	writers.Wait()
}
