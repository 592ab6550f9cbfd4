package v3db

import (
	"errors"
	"math"
	"path/filepath"
	"testing"
	"testing/synctest"

	"go.etcd.io/etcd/server/v3/storage/backend"

	"pando/internal/host/diskspace"
)

// TestEntriesWaitForRoom: without room on the disk an entry waits until there is some, or until Stop.
func TestEntriesWaitForRoom(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	d.forecast = func(size, more int64) diskspace.Forecast { // the disk is full until the member has paused
		if d.Paused() == nil {
			return diskspace.Forecast{}
		}
		return d.margin.Look(size, more)
	}
	if _, _, err := d.Apply(6, 1, entry(t, 6, "k"), true); err != nil || d.Paused() != nil {
		t.Error(err, d.Paused())
	}
	if disk := d.margin.Look(d.backend().Size(), 0); disk.Limit-disk.Free < diskspace.Spare {
		t.Errorf("the file has no margin: %+v", disk)
	}
	d.forecast = func(int64, int64) diskspace.Forecast { return diskspace.Forecast{} }
	d.Stop()
	if _, _, err := d.Apply(7, 1, entry(t, 7, "k"), true); !errors.Is(err, ErrStopped) {
		t.Errorf("after Stop: %v", err)
	}
	if at := d.index.ConsistentIndex(); at != 6 {
		t.Errorf("the database is at %d: an entry that was not carried out is never tried again", at)
	}
}

// pinned is a file whose old read transaction ends after some commits. Its pages count as free two
// commits after that.
type pinned struct {
	backend.Backend
	readerEnds, commits int
}

func (p *pinned) ForceCommit() { p.commits++ }

func (p *pinned) OpenReadTxN() int64 {
	if p.commits < p.readerEnds {
		return 2
	}
	return 1
}

// TestSettle: pages that a late reader has kept do not count against the quota, and a reader that
// stays holds up no refusal.
func TestSettle(t *testing.T) {
	for readerEnds, want := range map[int]bool{0: true, 1: true, 6: true, math.MaxInt32: false} {
		synctest.Test(t, func(t *testing.T) {
			file := &pinned{readerEnds: readerEnds}
			freed := func() bool { return file.commits >= readerEnds+2 }
			new(unsaved).settle(file, freed)
			if freed() != want || file.commits > 10 {
				t.Errorf("a reader for %d commits: freed is %v after %d", readerEnds, freed(), file.commits)
			}
		})
	}
}
