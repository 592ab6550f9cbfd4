package v3db

import (
	"path/filepath"
	"testing"

	"go.uber.org/zap"

	"pando/store"
	"pando/store/share"
)

// sharing is a database whose v2 side begins empty, and shares /s from index 10 on.
func sharing(t *testing.T, path string, last uint64) (*Database, *store.Store) {
	t.Helper()
	s := store.New(store.Options{})
	d := New(path, share.New(s), Options{Logger: zap.NewNop()})
	t.Cleanup(func() { d.Close() })
	if err := d.Begin(0, last, false); err != nil {
		t.Fatal(err)
	}
	if err := d.Open(5, 1); err != nil {
		t.Fatal(err)
	}
	if result, err := d.Share(10, 1, share.Begins("/s", "")); err != nil || result.Err != nil {
		t.Fatal(err, result.Err)
	}
	return d, s
}

// TestRecordsOfAnotherLog: etcd restores a snapshot of the database as the beginning of a new log. What is kept there of the entries of
// the old one is not taken for that of new entries.
func TestRecordsOfAnotherLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	_, s := sharing(t, filepath.Join(t.TempDir(), "db"), 4)
	old := share.New(s).FromV3(20, 1, []share.Write{{Key: "/s/old", Value: "1"}}, false)
	tx := d.backend().BatchTx()
	tx.LockOutsideApply()
	tx.UnsafeCreateBucket(records{})
	d.records.keep(20, old)
	tx.Unlock()
	closed(t, d)

	d, _ = sharing(t, path, 10)
	if _, _, err := d.Apply(20, 1, entry(t, 1, "elsewhere"), true); err != nil {
		t.Fatal(err)
	}
	closed(t, d)
	d, s = sharing(t, path, 20)
	if _, _, err := d.Apply(20, 1, entry(t, 1, "elsewhere"), false); err != nil {
		t.Fatal(err)
	}
	s.Publish(20, 1)
	if _, err := s.View().Lookup("/1/s/old"); err == nil {
		t.Error("v2 has a key of another log")
	}
}

// The v2 side keeps each event until it is published, and a start replays the whole log as one batch.
func TestAReplayedSharedWriteIsPublishedAtOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	for _, last := range []uint64{4, 11} {
		d, s := sharing(t, path, last)
		if _, _, err := d.Apply(11, 1, entry(t, 1, "/s/k"), false); err != nil {
			t.Fatal(err)
		}
		if _, err := s.View().Lookup("/1/s/k"); err != nil {
			t.Errorf("with a log up to %d, the write is not published: %v", last, err)
		}
		closed(t, d)
	}
}
