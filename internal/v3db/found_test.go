package v3db

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.uber.org/zap"

	"pando/store"
	"pando/store/share"
)

// TestFound: a database that reaches the snapshot belongs to it, and so does one that came with it and was not installed.
func TestFound(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "db")
	found := func(snapshot uint64) bool {
		t.Helper()
		yes, err := New(path, share.New(store.New(store.Options{})), Options{Logger: zap.NewNop()}).Found(snapshot)
		if err != nil {
			t.Fatal(err)
		}
		return yes
	}
	if found(0) {
		t.Error("there is none")
	}
	d := opened(t, path, 4)
	d.Cover(100, 2)()
	closed(t, d)
	if !found(99) || !found(100) || found(101) {
		t.Errorf("of a database at 100, %v, %v and %v belong to snapshots at 99, 100 and 101", found(99), found(100), found(101))
	}
	if err := os.WriteFile(filepath.Join(dir, "0000000000000065.snap.db"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if !found(101) {
		t.Error("the one that came with the snapshot does not count")
	}
}

// used reads the part of a database that has pages in use. The file has room behind them.
func used(t *testing.T, path string) []byte {
	t.Helper()
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var size int64
	if err := db.View(func(tx *bolt.Tx) error { size = tx.Size(); return nil }); err != nil {
		t.Fatal(err)
	}
	image, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return image[:size]
}

// TestIndexOfDamage: whatever is wrong with a file, the answer is an error, and the file stays as it was.
func TestIndexOfDamage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	d.Cover(100, 2)()
	closed(t, d)
	whole := used(t, path)
	if index, err := IndexOf(path); err != nil || index != 100 {
		t.Fatalf("%d, %v", index, err)
	}
	t.Logf("%d bytes", len(whole))
	page := os.Getpagesize()
	for size := 0; size < len(whole); size += page / 2 {
		image := whole[:size:size]
		if err := os.WriteFile(path, image, 0o600); err != nil {
			t.Fatal(err)
		}
		if index, err := IndexOf(path); err == nil {
			t.Errorf("cut off at %d of %d bytes it has %d", size, len(whole), index)
		}
		if info, err := os.Stat(path); err != nil || info.Size() != int64(size) {
			t.Errorf("a file of %d bytes has become another: %v, %v", size, info.Size(), err)
		}
	}
	for from := 2 * page; from < len(whole); from += page { // behind the two heads
		image := append([]byte(nil), whole...)
		for i := range page {
			image[from+i] = byte(i * 37)
		}
		if err := os.WriteFile(path, image, 0o600); err != nil {
			t.Fatal(err)
		}
		if index, err := IndexOf(path); err == nil && index != 100 {
			t.Errorf("with a bad page at %d it has %d", from, index)
		}
	}
	if _, err := IndexOf(path + "none"); err == nil || errors.Is(err, fs.ErrExist) {
		t.Errorf("a file that is missing: %v", err)
	}
}

// TestBeginOnDamage: a start on a file with a bad page, wherever that is, ends with a sentence, or succeeds if nothing is there.
func TestBeginOnDamage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	for i := range uint64(300) {
		if _, _, err := d.Apply(6+i, 1, entry(t, i+1, strings.Repeat("k", 100)), false); err != nil {
			t.Fatal(err)
		}
	}
	closed(t, d)
	whole, page, refused := used(t, path), os.Getpagesize(), 0
	for from := 2 * page; from < len(whole); from += page {
		image := append([]byte(nil), whole...)
		for i := range page {
			image[from+i] = byte(i * 37)
		}
		if err := os.WriteFile(path, image, 0o600); err != nil {
			t.Fatal(err)
		}
		d := New(path, share.New(store.New(store.Options{})), Options{Logger: zap.NewNop()})
		if err := d.Begin(305, 305, true); err != nil {
			refused++
			if !strings.Contains(err.Error(), "is damaged") {
				t.Errorf("with a bad page at %d: %v", from, err)
			}
		}
		closed(t, d)
	}
	if refused < 5 {
		t.Errorf("refused with %d bad pages of %d", refused, len(whole)/page-2)
	}
}
