package fork

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pando/fsys"
	"pando/internal/host/room"
	"pando/internal/v3db"
)

const logBytes = 1000

// newCopies has a disk with so much room for copies.
func newCopies(t *testing.T, spare int64) copies {
	c := copies{disk: fsys.OS, dataDir: t.TempDir(), walDir: t.TempDir(), database: new(v3db.Database)}
	c.free = func(...string) int64 { return room.LeftByCopies + spare - sizeOf(c.dataDir) }
	segment := filepath.Join(c.walDir, "0000000000000000-0000000000000000.wal")
	if err := errors.Join(os.MkdirAll(c.member("snap"), 0o700), os.WriteFile(segment, make([]byte, logBytes), 0o600)); err != nil {
		t.Fatal(err)
	}
	return c
}

// adding leaves the copies with the wanted indexes.
func adding(t *testing.T, c copies, index, term uint64, want ...uint64) string {
	t.Helper()
	dir, err := c.add(t.Context(), index, term)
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
	c := newCopies(t, 100*logBytes)
	adding(t, c, 10, 1, 10)
	adding(t, c, 10, 2, 10) // another leader tries again
	adding(t, c, 11, 1, 10, 11)
	adding(t, c, 12, 1, 10, 12)
	dir := adding(t, c, 20, 2, 10, 20)
	adding(t, c, 30, 3, 10, 20, 30)
	adding(t, c, 31, 3, 10, 20, 30, 31)
	adding(t, c, 40, 4, 20, 30, 40)
	err := os.Rename(dir, dir+".mine")
	if adding(t, c, 50, 5, 30, 40, 50); err != nil || sizeOf(dir+".mine") != logBytes {
		t.Errorf("the renamed copy is gone: %v", err)
	}
}

func TestOnlyOldCopiesMakeRoom(t *testing.T) {
	adding(t, newCopies(t, 2*logBytes-1), 10, 1)
	c := newCopies(t, 2*logBytes)
	dir := adding(t, c, 10, 1, 10)
	adding(t, c, 20, 2, 10)
	age(t, dir)
	adding(t, c, 20, 2, 20)
}

func TestOldCopiesTakeAtMostHalfOfTheRoom(t *testing.T) {
	for spare, want := range map[int64][]uint64{5 * logBytes: {10, 20}, 5*logBytes - 1: {20}} {
		c := newCopies(t, spare)
		age(t, adding(t, c, 10, 1, 10))
		adding(t, c, 20, 2, want...)
	}
}

func age(t *testing.T, dir string) {
	if err := os.Chtimes(dir, time.Time{}, time.Now().Add(-2*protectedFor)); err != nil {
		t.Fatal(err)
	}
}

func TestStopLeavesNoPartOfACopy(t *testing.T) {
	c := newCopies(t, 100*logBytes)
	ctx, stop := context.WithCancel(t.Context())
	stop()
	_, err := c.add(ctx, 10, 1)
	if left, _ := filepath.Glob(c.member("replaced*")); !errors.Is(err, context.Canceled) || len(left) > 0 {
		t.Errorf("%v, and %v is left", err, left)
	}
}
