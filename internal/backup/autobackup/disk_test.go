package autobackup

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"pando/snapshot"
	"pando/store"
)

// Old backups go before the new one is verified only if the reserve itself is lacking.
func TestATightDiskVerifiesFirst(t *testing.T) {
	o, m := options(t), newMember()
	o.Keep = 0
	m.store.Apply(1, 1, store.Command{Method: store.MethodPut, Path: "/1/large", Val: strings.Repeat("x", logFile)})
	s := started(o, m)
	changeAndSave(t, s, 2)
	good := names(t, o.Dir)
	disk := s.reserve() + 2*s.size + s.size/2
	s.freeIn = func(dir string) (int64, error) {
		free := disk
		for _, name := range names(t, dir) {
			info, err := os.Stat(filepath.Join(dir, name))
			must(t, err)
			free -= info.Size()
		}
		return free, nil
	}

	m.garbles = true
	if m.put("/1/k"); s.round(t.Context()) == nil {
		t.Error("a damaged backup has passed")
	}
	if all := names(t, o.Dir); !slices.Equal(all, good) {
		t.Fatalf("without a new backup, %q became %q", good, all)
	}
	m.garbles = false
	changeAndSave(t, s, 1)
	if good = names(t, o.Dir); len(good) != 2 || !strings.HasSuffix(good[1], "-000003.snap") {
		t.Fatalf("after a new backup: %q", good)
	}

	disk -= 2 * s.size // the log has grown
	if m.put("/1/k"); s.round(t.Context()) == nil {
		t.Error("a backup has taken the log's room")
	}
	if all := names(t, o.Dir); !slices.Equal(all, good[1:]) {
		t.Errorf("without room for the log, %q became %q", good, all)
	}
}

func TestATightDiskKeepsTheLastWholeBackup(t *testing.T) {
	o, m := options(t), newMember()
	m.store.Apply(1, 1, store.Command{Method: store.MethodPut, Path: "/1/large", Val: strings.Repeat("x", logFile)})
	s := started(o, m)
	changeAndSave(t, s, 2)
	both := names(t, o.Dir)
	must(t, os.Truncate(filepath.Join(o.Dir, both[1]), 100))
	s.freeIn = func(string) (int64, error) { return 0, nil }
	if s.round(t.Context()) == nil {
		t.Error("a backup was written to a full disk")
	}
	if left := names(t, o.Dir); !slices.Contains(left, both[0]) {
		t.Errorf("of %q, only the damaged one is left: %q", both, left)
	}
}

// watched is a member that counts its open images.
type watched struct {
	*fakeMember
	open atomic.Int32
}

type watchedImage struct {
	snapshot.Backup
	of *watched
}

func (w *watched) Image() (snapshot.Backup, error) {
	w.open.Add(1)
	image, err := w.fakeMember.Image()
	return watchedImage{image, w}, err
}

func (i watchedImage) Close() error {
	i.of.open.Add(-1)
	return nil
}

func TestADiskThatHangsHoldsUpNoStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &watched{fakeMember: newMember()}
		s := New(options(t), m, m)
		mount := make(chan struct{})
		defer func() {
			close(mount)
			synctest.Wait() // the abandoned round still writes to the test's directory
		}()
		s.freeIn = func(string) (int64, error) {
			<-mount
			return 0, io.ErrUnexpectedEOF
		}
		ctx, stop := context.WithCancel(t.Context())
		go func() {
			defer stop()
			if synctest.Wait(); m.open.Load() != 1 {
				t.Error("the disk does not hang during a backup")
			}
		}()
		if s.Run(ctx); m.open.Load() != 0 {
			t.Error("the image is still open")
		}
	})
}
