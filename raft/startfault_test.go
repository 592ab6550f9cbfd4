package raft

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/test/harness/nosync"
)

// A start must not take a passing error of the system for damage. Each call of a start fails in turn,
// and the next start has to find every file and every command.
func TestPassingErrorAtAStartDamagesNoFile(t *testing.T) {
	t.Parallel()
	config := func(f fsys.FS, dir string) Config {
		cfg := testConfig(t, f, dir)
		cfg.segmentSize, cfg.MaxSnapshots, cfg.MaxWALs = 4<<10, 100, 100
		return cfg
	}
	original := t.TempDir()
	r := launch(t, config(nosync.FS, original)).ready()
	for i := range 12 {
		if i == 5 {
			r.node.RequestSnapshot()
		}
		r.mustPropose(fmt.Sprint(i, strings.Repeat("x", 1<<10)))
	}
	waitForFiles(t, filepath.Join(original, "member", "snap", "*.snap"))
	r.close()
	commands, files := r.sm.texts(), dataFiles(original)

	// damagesNothing returns false if a start has fewer calls than first.
	damagesNothing := func(first int, lasting bool) bool {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(original)); err != nil {
			t.Fatal(err)
		}
		fault := &passingFault{first: first, lasting: lasting}
		if node, err := Start(config(fsystest.Hook(nosync.FS, fault.before), dir), &list{}); err == nil {
			node.Close()
		}
		call := fault.failed
		if call == nil {
			return false
		}
		again := launch(t, config(nosync.FS, dir)).ready()
		again.close()
		if !slices.Equal(again.sm.texts(), commands) || again.sm.restoredFrom() == 0 {
			t.Fatalf("after %v failed, a start has %d commands, %d from a snapshot", call, again.sm.len(), again.sm.restoredFrom())
		}
		for _, name := range files {
			if !slices.Contains(dataFiles(dir), name) {
				t.Fatalf("after %v failed, %s is gone", call, name)
			}
		}
		return true
	}
	for _, lasting := range []bool{false, true} {
		first := 1
		for damagesNothing(first, lasting) {
			first++
		}
	}
}

// passingFault fails one call. If it is lasting, each repetition of that call fails too, because a
// start tries some files twice.
type passingFault struct {
	first   int
	lasting bool

	mu     sync.Mutex
	calls  int
	failed *fsystest.Call
}

func (f *passingFault) before(c fsystest.Call) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls++
	if f.calls == f.first {
		f.failed = &c
		return syscall.EMFILE
	}
	repeated := f.failed != nil && f.failed.Kind == c.Kind && f.failed.Name == c.Name
	if f.lasting && repeated {
		return syscall.EMFILE
	}
	return nil
}

// dataFiles returns the names of the snapshots and of the log's segments.
func dataFiles(dir string) (names []string) {
	for _, pattern := range []string{"snap/*.snap", "wal/*.wal"} {
		paths, _ := filepath.Glob(filepath.Join(dir, "member", pattern))
		for _, path := range paths {
			names = append(names, filepath.Base(path))
		}
	}
	return names
}
