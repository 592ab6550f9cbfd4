package boltfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/test/harness/seeds"
)

// writer changes a database as a server does, and lets a reader of its file be interrupted by that.
type writer struct {
	*testing.T
	db       *bolt.DB
	file     *os.File
	random   *rand.Rand
	revision uint64
	states   map[uint32]bool // all that were committed
	onRead   func()
}

func newWriter(t *testing.T) *writer { return writerWithPages(t, os.Getpagesize()) }

func writerWithPages(t *testing.T, size int) *writer {
	seed := seeds.Of(t)
	w := &writer{T: t, random: rand.New(rand.NewPCG(seed, 0)), states: map[uint32]bool{}}
	var err error
	w.db, err = bolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bolt.Options{NoSync: true, PageSize: size})
	w.must(err)
	w.file, err = os.Open(w.db.Path())
	w.must(err)
	t.Cleanup(func() { w.must(errors.Join(w.file.Close(), w.db.Close())) })
	w.put(1500)
	return w
}

func (w *writer) must(err error) {
	if err != nil {
		w.Helper()
		w.Fatal(err)
	}
}

func (w *writer) ReadAt(p []byte, offset int64) (int, error) {
	w.onRead()
	return w.file.ReadAt(p, offset)
}

func (w *writer) commit(change func(bucket func(name string) *bolt.Bucket)) {
	w.must(w.db.Update(func(tx *bolt.Tx) error {
		change(func(name string) *bolt.Bucket {
			b, err := tx.CreateBucketIfNotExists([]byte(name))
			w.must(err)
			return b
		})
		return nil
	}))
	w.states[w.digest(w.db)] = true
}

func (w *writer) put(n int) {
	w.commit(func(bucket func(string) *bolt.Bucket) {
		bucket("alarm") // stays empty
		for range n {
			w.revision++
			revision := binary.BigEndian.AppendUint64(nil, w.revision)
			size := []int{0, 100, 100, 500, 500, 5000}[w.random.IntN(6)]
			w.must(bucket("key").Put(revision, bytes.Repeat(revision[7:], size)))
			w.must(bucket("lease").Put(fmt.Append(nil, w.random.IntN(300)), revision))
			w.must(bucket("meta").Put(schema.MetaConsistentIndexKeyName, revision))
		}
	})
}

// compaction returns the commits of one: it is announced, removes revisions in order, and ends.
func (w *writer) compaction() (steps []func()) {
	mark := func(name []byte) func() {
		to := binary.BigEndian.AppendUint64(nil, w.revision)
		return func() { w.commit(func(bucket func(string) *bolt.Bucket) { w.must(bucket("meta").Put(name, to)) }) }
	}
	steps = append(steps, mark(schema.ScheduledCompactKeyName))
	for _, revision := range []uint64{1, 700, 1400} {
		steps = append(steps, func() {
			w.commit(func(bucket func(string) *bolt.Bucket) {
				w.must(bucket("key").Delete(binary.BigEndian.AppendUint64(nil, revision)))
			})
		})
	}
	return append(steps, mark(schema.FinishedCompactKeyName))
}

func (w *writer) digest(db *bolt.DB) uint32 {
	sum := crc32.NewIEEE()
	w.must(db.View(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			sum.Write(name)
			return b.ForEach(func(key, value []byte) error {
				sum.Write(key)
				sum.Write(value)
				return nil
			})
		})
	}))
	return sum.Sum32()
}

// copyIsAState copies the file, and wants a state that the writer has committed.
func (w *writer) copyIsAState() {
	to := filepath.Join(w.TempDir(), "copy")
	w.must(CopyLive(w, to))
	db, err := bolt.Open(to, 0o600, nil)
	w.must(err)
	defer db.Close()
	if !w.states[w.digest(db)] {
		w.Errorf("the copy is none of the %d states of the database", len(w.states))
	}
}

func TestCopyBesideCommits(t *testing.T) {
	w, reads := newWriter(t), 0
	w.onRead = func() {
		if reads++; reads%170 == 0 { // the whole file takes some 600
			for range 3 { // pages are reused from the second commit on
				w.put(5)
			}
		}
	}
	w.copyIsAState()
	if len(w.states) < 10 {
		t.Errorf("only %d commits", len(w.states))
	}
}

func TestCopyBesideCompaction(t *testing.T) {
	for _, every := range []int{1, 150} { // within one piece, and across several
		synctest.Test(t, func(t *testing.T) {
			w, reads := newWriter(t), -200
			steps := w.compaction()
			w.onRead = func() {
				if reads++; reads > 0 && reads%every == 0 && len(steps) > 0 {
					steps[0]()
					steps = steps[1:]
				}
			}
			w.copyIsAState()
			if len(steps) > 0 {
				t.Error("the copy has ended before the compaction")
			}
		})
	}
}

func TestCopyGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWriter(t)
		w.onRead = func() {}
		w.compaction()[0]()
		if err := CopyLive(w, filepath.Join(t.TempDir(), "copy")); !errors.Is(err, ErrBusy) {
			t.Errorf("beside a compaction that never ends: %v", err)
		}
	})
}

// TestPagesOfAnotherMachine: the copy has the last commit, whichever meta page holds it.
func TestPagesOfAnotherMachine(t *testing.T) {
	w := writerWithPages(t, 4*os.Getpagesize())
	w.onRead = func() {}
	for range 2 {
		clear(w.states)
		w.put(1)
		w.copyIsAState()
	}
}
