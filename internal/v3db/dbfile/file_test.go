package dbfile

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"

	"pando/snapshot/boltfile"
	"pando/test/harness/seeds"
)

// rig is a File that commits only when it has to, and a model of it.
type rig struct {
	*File
	t       *testing.T
	random  *rand.Rand
	model   map[string]string // by bucket/key
	durable map[string]string // the model at the last commit of the file that has the name
	last    int
	onFull  Retry
	step    func() error // is called before each write to a copy
}

func newRig(t *testing.T) *rig {
	g := &rig{t: t, random: rand.New(rand.NewPCG(seeds.Of(t), 0)), model: map[string]string{}}
	g.File = Open(backend.BackendConfig{
		Path: filepath.Join(t.TempDir(), "db"), BatchInterval: time.Hour, BatchLimit: 1 << 30, MmapSize: 1 << 28,
		Logger: zap.NewNop(), UnsafeNoFsync: true, BackendFreelistType: bolt.FreelistMapType,
	}, func(commit func() error) error { return g.onFull(commit) })
	t.Cleanup(func() { g.Close() })
	g.locked(func(tx backend.BatchTx) {
		for _, b := range []backend.Bucket{schema.Auth, schema.Key, schema.Lease, schema.Members, schema.Meta} {
			tx.UnsafeCreateBucket(b)
		}
	})
	for range 60 {
		g.writeSome()
	}
	return g
}

func (g *rig) locked(do func(backend.BatchTx)) {
	g.BatchTx().LockInsideApply()
	defer g.BatchTx().Unlock()
	do(g.BatchTx())
}

// writeSome writes as mvcc, its compaction, the lessor and the list of members do.
func (g *rig) writeSome() {
	g.locked(func(tx backend.BatchTx) {
		for range 50 {
			value := bytes.Repeat([]byte{byte(g.last)}, g.random.IntN(2000))
			b := []backend.Bucket{schema.Auth, schema.Lease, schema.Members}[g.random.IntN(3)]
			key := fmt.Sprint(g.random.IntN(200))
			switch n := g.random.IntN(200); {
			case n == 0:
				tx.UnsafeDeleteBucket(b)
				tx.UnsafeCreateBucket(b)
				maps.DeleteFunc(g.model, func(k, _ string) bool { return filepath.Dir(k) == b.String() })
			case n < 50:
				if n < 20 {
					b, key = schema.Key, fmt.Sprintf("%09d", g.random.IntN(g.last+1))
				}
				tx.UnsafeDelete(b, []byte(key))
				delete(g.model, b.String()+"/"+key)
			case n < 110:
				tx.UnsafePut(b, []byte(key), value)
				g.model[b.String()+"/"+key] = string(value)
			default:
				g.last++
				key = fmt.Sprintf("%09d", g.last)
				tx.UnsafeSeqPut(schema.Key, []byte(key), value)
				g.model["key/"+key] = string(value)
			}
		}
	})
}

func (g *rig) CheckRoom(int64) error { return g.step() }
func (g *rig) Replaced()             { g.durable = maps.Clone(g.model); g.crash() }

func (g *rig) commit() {
	g.ForceCommit()
	g.durable = maps.Clone(g.model)
}

// crash checks what a start would find now.
func (g *rig) crash() {
	g.t.Helper()
	content, err := os.ReadFile(g.config.Path)
	name := filepath.Join(g.t.TempDir(), "db")
	if err = errors.Join(err, os.WriteFile(name, content, 0o600)); err != nil {
		g.t.Fatal(err)
	}
	defer os.Remove(name)
	db, err := bolt.Open(name, 0o600, &bolt.Options{ReadOnly: true})
	if err != nil {
		g.t.Fatal(err)
	}
	defer db.Close()
	found := map[string]string{}
	err = db.View(func(tx *bolt.Tx) error {
		if stored, valid := boltfile.ReadSeal(tx); !valid || stored != boltfile.ComputeSeal(tx) {
			return fmt.Errorf("the seal is %v (%t), want %v", stored, valid, boltfile.ComputeSeal(tx))
		}
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			return b.ForEach(func(k, v []byte) error { found[string(name)+"/"+string(k)] = string(v); return nil })
		})
	})
	if err != nil || !maps.Equal(found, g.durable) {
		g.t.Fatalf("the file has %d records, and %d were committed, or they differ: %v", len(found), len(g.durable), err)
	}
}

// writersWait reports whether the last step has begun.
func (g *rig) writersWait() bool {
	if g.writing.TryLock() {
		g.writing.Unlock()
		return false
	}
	return true
}

// TestWritesAndACrashAtEachStep: writers wait only for the last step. What they have not committed by
// then is in the new file all the same.
func TestWritesAndACrashAtEachStep(t *testing.T) {
	g := newRig(t)
	for range 3 {
		var steps, stops int
		g.commit()
		g.step = func() error {
			if steps++; g.writersWait() {
				stops++
				return nil
			}
			g.writeSome()
			g.commit()
			g.crash()
			g.writeSome()
			return nil
		}
		if err := g.Defragment(t.Context(), g); err != nil || stops != 1 || steps < 4 {
			t.Fatalf("writers waited for %d of %d steps: %v", stops, steps, err)
		}
		g.writeSome()
	}
	g.commit()
	g.crash()
	var counted dto.Metric
	if err := duration().(prometheus.Histogram).Write(&counted); err != nil || counted.Histogram.GetSampleCount() < 3 {
		t.Errorf("etcd's metric has %v, %v", &counted, err)
	}
}

func TestAFailureAtEachStepLeavesNothing(t *testing.T) {
	g, full := newRig(t), errors.New("no room")
	for failAt := 1; ; failAt++ {
		steps := 0
		g.step = func() error {
			if steps++; steps == failAt {
				return full
			}
			return nil
		}
		err := g.Defragment(t.Context(), g)
		if files, _ := filepath.Glob(g.config.Path + "*"); len(files) != 1 || err != nil && !errors.Is(err, full) {
			t.Fatalf("step %d: %v, %v", failAt, files, err)
		}
		g.writeSome()
		g.commit()
		if g.crash(); err == nil {
			break
		}
	}
	g.Retire()
	if err := g.Defrag(); err != ErrRetired {
		t.Errorf("after Retire: %v", err)
	}
}

// TestReadersGoOn: each kind of reader sees a record throughout, and an early one does not hold
// the defragmentation up.
func TestReadersGoOn(t *testing.T) {
	g, key := newRig(t), []byte("stays")
	g.locked(func(tx backend.BatchTx) { tx.UnsafePut(schema.Meta, key, key) })
	read := func(tx backend.ReadTx) {
		tx.RLock()
		defer tx.RUnlock()
		if _, values := tx.UnsafeRange(schema.Meta, key, nil, 0); len(values) != 1 {
			t.Error("the record is missing")
		}
	}
	early, done := g.ConcurrentReadTx(), make(chan struct{})
	var others sync.WaitGroup
	for _, do := range []func(){
		g.writeSome, func() { read(g.ReadTx()) }, func() { read(g.ConcurrentReadTx()) }, func() { g.Snapshot().Close() },
		func() {
			if _, err := g.Hash(nil); err != nil {
				t.Error(err)
			}
		},
	} {
		others.Go(func() {
			for tick := time.Tick(5 * time.Millisecond); ; do() {
				select {
				case <-done:
					return
				case <-tick:
				}
			}
		})
	}
	first := g.Defrag()
	read(early)
	err := errors.Join(first, g.Defrag(), g.Defrag())
	close(done)
	if others.Wait(); err != nil {
		t.Fatal(err)
	}
	g.commit()
	g.durable["meta/stays"] = "stays"
	g.crash()
}

func TestALeaseIsDeletedWithTheNextCommit(t *testing.T) {
	g := newRig(t)
	for _, id := range []string{"gone", "again"} {
		g.locked(func(tx backend.BatchTx) { tx.UnsafePut(schema.Lease, []byte(id), nil) })
		g.model["lease/"+id] = ""
	}
	g.commit()
	g.locked(func(tx backend.BatchTx) {
		tx.UnsafeDelete(schema.Lease, []byte("gone"))
		tx.UnsafeDelete(schema.Lease, []byte("again"))
		tx.UnsafePut(schema.Lease, []byte("again"), []byte("new"))
		_ = tx.UnsafeForEach(schema.Lease, func(key, _ []byte) error {
			if string(key) == "gone" {
				t.Error("the transaction shows the lease")
			}
			return nil
		})
	})
	g.crash() // nothing has been committed
	g.CommitDeletions()
	delete(g.durable, "lease/gone")
	g.durable["lease/again"] = "new"
	g.crash()
}

func TestNoEarlierReaderKeepsALeaseVisible(t *testing.T) {
	g, id := newRig(t), []byte("short")
	visible := func() bool {
		tx := g.ConcurrentReadTx()
		defer tx.RUnlock()
		found, _ := tx.UnsafeRange(schema.Lease, id, nil, 0)
		return len(found) > 0
	}
	g.locked(func(tx backend.BatchTx) { tx.UnsafePut(schema.Lease, id, nil) })
	g.locked(func(tx backend.BatchTx) { tx.UnsafeDelete(schema.Lease, id) })
	visible()
	g.ForceCommit()
	if g.CommitDeletions(); visible() {
		t.Error("the lease is still there")
	}
}

// indexHook saves the index of the last entry with each commit, as a server does.
type indexHook struct {
	anyDisk
	index atomic.Uint32
}

func (h *indexHook) OnPreCommitUnsafe(tx backend.UnsafeReadWriter) {
	tx.UnsafePut(schema.Meta, schema.MetaConsistentIndexKeyName, fmt.Append(nil, h.index.Load()))
}

// Replaced stands for the first entry that goes into the new file.
func (h *indexHook) Replaced() { h.index.Add(1) }

// TestTheReplacedFileClaimsNoLaterEntry: a backup beside the server may still be reading that file.
func TestTheReplacedFileClaimsNoLaterEntry(t *testing.T) {
	hook, path := &indexHook{}, filepath.Join(t.TempDir(), "db")
	f := Open(backend.BackendConfig{
		Path: path, BatchInterval: time.Hour, BatchLimit: 1 << 30, MmapSize: 1 << 20, Hooks: hook,
	}, nil)
	schema.CreateMetaBucket(f.BatchTx())
	hook.index.Store(7)
	if err := errors.Join(os.Link(path, path+".old"), f.Defragment(t.Context(), hook), f.Close()); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{path + ".old": "7", path: "8"} {
		db, err := bolt.Open(name, 0o600, &bolt.Options{ReadOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		err = db.View(func(tx *bolt.Tx) error {
			if got := tx.Bucket(schema.Meta.Name()).Get(schema.MetaConsistentIndexKeyName); string(got) != want {
				return fmt.Errorf("%s has the index %s, want %s", filepath.Base(name), got, want)
			}
			return nil
		})
		if err = errors.Join(err, db.Close()); err != nil {
			t.Error(err)
		}
	}
}

func TestEtcdsMetricsAreFound(t *testing.T) {
	_, isGauge := inflight().(prometheus.Gauge)
	_, isHistogram := duration().(prometheus.Histogram)
	if !isGauge || !isHistogram {
		t.Errorf("they are %T and %T", inflight(), duration())
	}
}
