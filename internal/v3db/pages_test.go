package v3db

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// TestDamagedPages: a file that IndexOf accepts can be opened for writing. Otherwise bbolt would end
// the process.
func TestDamagedPages(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	options := &bolt.Options{NoFreelistSync: true, NoSync: true, PageSize: 4096}
	db, err := bolt.Open(path, 0o600, options)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucket([]byte("any"))
		for i := 0; i < 8 && err == nil; i++ {
			err = b.Put(fmt.Append(nil, "key", i), make([]byte, 900))
		}
		return err
	})
	whole, unread := os.ReadFile(path)
	if err := errors.Join(err, unread, db.Close()); err != nil {
		t.Fatal(err)
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := IndexOf(path); err != nil {
		t.Fatal(err)
	}
	for at := 2 * 4096; at < len(whole); at++ {
		if at%4096 >= 80 { // the header, the first elements and keys
			continue
		}
		for _, bit := range []byte{1, 0x40} {
			spoilt := bytes.Clone(whole)
			spoilt[at] ^= bit
			if _, err := file.WriteAt(spoilt, 0); err != nil {
				t.Fatal(err)
			}
			if _, err := IndexOf(path); err != nil {
				continue
			}
			if db, err := bolt.Open(path, 0o600, options); err != nil || db.Close() != nil {
				t.Fatalf("byte %d: %v", at, err)
			}
		}
	}
}

// TestDamagedEmbeddedPage: a small bucket lies inside its parent's page. Nothing in it may lead outside.
func TestDamagedEmbeddedPage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	const name = "small bucket"
	err = db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucket([]byte(name))
		if err != nil {
			return err
		}
		return b.Put([]byte("key"), []byte("value"))
	})
	whole, unread := os.ReadFile(path)
	if err := errors.Join(err, unread, db.Close()); err != nil {
		t.Fatal(err)
	}
	const bucketHeader, pageHeader = 16, 16
	page := bytes.Index(whole, []byte(name)) + len(name) + bucketHeader
	for field, at := range map[string]int{
		"kind":              page + 8,
		"number of keys":    page + 10,
		"offset of the key": page + pageHeader + 4,
		"size of the key":   page + pageHeader + 8,
		"size of the value": page + pageHeader + 12,
	} {
		spoilt := bytes.Clone(whole)
		spoilt[at] += 3
		if err := os.WriteFile(path, spoilt, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := IndexOf(path); err == nil {
			t.Errorf("a wrong %s is accepted", field)
		}
	}
}
