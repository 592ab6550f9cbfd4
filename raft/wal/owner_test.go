package wal

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"pando/internal/host/fsys"
)

func TestOwner(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	if _, _, err := Owner(fsys.OS, dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("of no directory: %v", err)
	}
	want := Metadata{NodeID: 7, ClusterID: 1 << 63}
	w, err := Create(fsys.OS, dir, want, Options{SegmentSize: minSegment})
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= 30; i++ { // over several segments
		if err := w.Append(Batch{Entries: []Entry{{Term: 1, Index: i, Data: make([]byte, 500)}}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	logs, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil || len(logs) < 3 {
		t.Fatalf("%d files, %v", len(logs), err)
	}
	newest := logs[len(logs)-1]
	at := time.Unix(1<<30, 5)
	if err := os.Chtimes(newest, at, at); err != nil {
		t.Fatal(err)
	}
	if md, written, err := Owner(fsys.OS, dir); md != want || !written.Equal(at) || err != nil {
		t.Errorf("%+v, %v, %v", md, written, err)
	}
	for _, size := range []int64{100, 20, 0} { // a header that is cut off tells nothing
		if err := os.Truncate(newest, size); err != nil {
			t.Fatal(err)
		}
		if md, _, err := Owner(fsys.OS, dir); md != (Metadata{}) && md != want || err != nil {
			t.Errorf("with %d bytes: %+v, %v", size, md, err)
		}
	}
}
