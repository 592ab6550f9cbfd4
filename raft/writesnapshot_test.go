package raft

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/snapshot"
)

// TestDatabaseStaysForItsSender: the next snapshot may have a database, too, before a sender has opened the one that it has chosen.
func TestDatabaseStaysForItsSender(t *testing.T) {
	s := &snapshotter{n: &Node{cfg: Config{FS: fsys.OS}, log: zap.NewNop()}, dir: t.TempDir(), databases: map[uint64]int{}}
	write := func(index uint64) {
		t.Helper()
		meta := snapshot.Meta{Index: index}
		if err := s.writeDatabase(snapshotJob{meta: meta, database: ledgerHalf{}}); err != nil {
			t.Fatal(err)
		}
		s.keepAlso(snapshot.File{Meta: meta, Database: true})
	}
	there := func(index uint64) bool {
		_, err := os.Stat(snapshot.DatabaseName(s.dir, index))
		return err == nil
	}
	write(1)
	chosen := s.choose(func(f *snapshot.File) bool { return f != nil })
	write(2)
	write(3)
	if !there(1) || there(2) || !there(3) {
		t.Errorf("one is chosen, two is not needed, three is new: there are %v, %v and %v", there(1), there(2), there(3))
	}
	s.release(chosen)
	s.removeDatabases()
	if there(1) || there(3) || s.newest.Load().Database {
		t.Error("a database stays that nobody needs")
	}
}

// endlessImage closes its channel when it is being written.
type endlessImage chan struct{}

func (begun endlessImage) WriteTo(w io.Writer) (int64, error) {
	close(begun)
	for piece, end := make([]byte, 1<<20), time.Now().Add(patience); time.Now().Before(end); {
		if _, err := w.Write(piece); err != nil {
			return 0, err
		}
	}
	return 0, errors.New("nobody has interrupted it")
}

func TestStopInterruptsASnapshot(t *testing.T) {
	r := launch(t, testConfig(t, fsys.OS, t.TempDir())).ready()
	begun := make(endlessImage)
	r.node.snaps.jobs <- snapshotJob{image: begun}
	<-begun
	r.close()
	if err := r.node.snaps.failure(); !errors.Is(err, ErrStopped) {
		t.Errorf("the snapshot ended with %v, want ErrStopped", err)
	}
}

func TestNoSnapshotGoesToADiskThatHidesTheMember(t *testing.T) {
	cfg := testConfig(t, fsys.OS, t.TempDir())
	cfg.Hidden = func(uint64) bool { return true }
	n := launch(t, cfg).ready().node
	m, data := fromLeader(t, 100, "a")
	for _, err := range []error{n.AwaitSnapshot(t.Context(), 1), n.ReceiveSnapshot(t.Context(), m, bytes.NewReader(data))} {
		if !errors.Is(err, datadir.ErrDisplaced) {
			t.Errorf("a snapshot ends with %v", err)
		}
	}
}
