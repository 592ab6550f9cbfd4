package fork

import (
	"context"
	"io"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/fsys"
	"pando/internal/network/peer"
	"pando/raft/wal"
)

// silence is a network on which nobody answers.
type silence struct{}

func (silence) Handle(string, peer.Answer) {}

func (silence) Ask(ctx context.Context, _ uint64, _ string, _ peer.Reuse, _ []byte) (int, []byte, error) {
	<-ctx.Done()
	return 0, nil, ctx.Err()
}

func guardOf(c *copies) *Detector {
	return New(Options{
		FS: c.disk, Database: c.database, DataDir: c.dataDir, WALDir: c.walDir,
		Peers: silence{}, Patience: time.Second, Log: zap.NewNop(),
	})
}

func TestSilentLeaderOnlyDelays(t *testing.T) {
	c := newCopies(t)
	c.walDir = filepath.Join(t.TempDir(), "wal")
	log, err := wal.Create(fsys.OS, c.walDir, wal.Metadata{NodeID: 1, ClusterID: 1}, wal.Options{SegmentSize: 4096})
	must(t, err)
	must(t, log.Append(wal.Batch{Entries: []wal.Entry{{Term: 1, Index: 1}}, State: &wal.HardState{Term: 1, Commit: 1}}))
	must(t, log.Close())
	synctest.Test(t, func(t *testing.T) {
		d, want := guardOf(c), time.Now().Add(time.Second+snapshotPatience)
		must(t, d.MayAppend(t.Context(), 2))
		must(t, d.MayAppend(t.Context(), 2))
		must(t, d.MayInstall(t.Context(), 2))
		d.SetAside(1, 1)
		if !time.Now().Equal(want) || len(c.list()) != 1 {
			t.Errorf("at %v, not %v, the copies are %v", time.Now(), want, c.list())
		}
	})
}

func TestCopyGivesWayToASnapshotThatDidNotFit(t *testing.T) {
	c := newCopies(t)
	d := guardOf(c)
	d.SetAside(10, 1)
	d.SetAside(20, 2)
	for _, outcome := range []error{nil, io.ErrUnexpectedEOF, syscall.ENOSPC} {
		d.Received(outcome)
	}
	if left := c.list(); len(left) != 1 || left[0].index != 20 {
		t.Errorf("got %v", left)
	}
}
