package autobackup

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap/zaptest"

	"pando/internal/member/verdict"
	"pando/internal/v3db"
	"pando/snapshot"
	"pando/store"
)

// fakeMember has a real store, and no log.
type fakeMember struct {
	mu    sync.Mutex
	store *store.Store
	index uint64

	cutOff, differs, garbles bool
}

func newMember() *fakeMember {
	m := &fakeMember{store: store.New(store.Options{HistorySize: 1000})}
	m.put("/1/k")
	return m
}

func (m *fakeMember) put(path string) {
	m.change(func() {
		m.index++
		m.store.Apply(m.index, 1, store.Command{Method: store.MethodPut, Path: path, Val: "value"})
		m.store.Publish(m.index, 1)
	})
}

func (m *fakeMember) change(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do()
}

func (m *fakeMember) ReadBarrier(context.Context) (err error) {
	m.change(func() {
		if m.cutOff {
			err = errors.New("no quorum")
		}
	})
	return err
}

func (m *fakeMember) Opened() <-chan struct{} {
	open := make(chan struct{})
	close(open)
	return open
}

func (m *fakeMember) Verdict() *verdict.Verdict {
	if m.differs {
		return &verdict.Verdict{Member: 1, Findings: map[uint64]verdict.Finding{1: {Kind: verdict.Disputed}}}
	}
	return &verdict.Verdict{}
}

func (m *fakeMember) Freeze() (*store.View, *v3db.Frozen) { return m.store.View(), &v3db.Frozen{} }

func (m *fakeMember) Image() (snapshot.Backup, error) {
	stream, err := snapshot.NewStream(snapshot.Meta{Index: 1, Term: 1}, m.store.Image())
	if err != nil {
		return nil, err
	}
	var all bytes.Buffer
	_, err = stream.WriteTo(&all)
	if m.garbles {
		return image{bytes.NewReader(bytes.Replace(all.Bytes(), []byte("value"), []byte("wrong"), 1))}, err
	}
	return image{bytes.NewReader(all.Bytes())}, err
}

type image struct{ *bytes.Reader }

func (image) Index() uint64  { return 1 }
func (image) Close() error   { return nil }
func (image) Outgrown() bool { return false }

func (image) Halves() snapshot.Whole { return snapshot.Whole{} }

func options(t *testing.T) Options {
	return Options{
		Dir: filepath.Join(t.TempDir(), "a", "b"), Every: time.Hour, Keep: 2,
		Name: "one/../x", DataDir: t.TempDir(), Logger: zaptest.NewLogger(t),
	}
}

// started is a Schedule as a new process has it.
func started(o Options, m *fakeMember) *Schedule {
	s := New(o, m, m)
	s.resume()
	return s
}

func names(t *testing.T, dir string) (all []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		all = append(all, e.Name())
	}
	return all
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// changeAndSave runs so many rounds, each after a write.
func changeAndSave(t *testing.T, s *Schedule, rounds int) {
	t.Helper()
	for range rounds {
		s.checker.(*fakeMember).put("/1/k")
		must(t, s.round(t.Context()))
	}
}

func TestOnlyOwnFilesAreRemoved(t *testing.T) {
	o := options(t)
	s := started(o, newMember())
	changeAndSave(t, s, 1)
	first := names(t, o.Dir)[0]
	twin := o // the same name, as on a new disk
	twin.DataDir = t.TempDir()
	must(t, os.CopyFS(twin.DataDir, os.DirFS(o.DataDir)))
	changeAndSave(t, started(twin, newMember()), 3)
	for _, name := range []string{"pando-20200101T000000Z-5.snap", "kept-" + first, first + ".gz", ".other-1.part"} {
		must(t, os.WriteFile(filepath.Join(o.Dir, name), nil, 0o600))
	}
	others := slices.DeleteFunc(names(t, o.Dir), func(name string) bool { return name == first })
	must(t, os.WriteFile(filepath.Join(o.Dir, "."+first+"-123.part"), nil, 0o600))

	changeAndSave(t, started(o, s.checker.(*fakeMember)), 3)
	own := slices.DeleteFunc(names(t, o.Dir), func(name string) bool { return slices.Contains(others, name) })
	if len(own) != 2 || !strings.HasSuffix(own[0], "-000003.snap") || len(names(t, o.Dir)) != 8 {
		t.Errorf("its own are %q, of %q", own, names(t, o.Dir))
	}
}

func TestUnchangedDataIsSavedOnce(t *testing.T) {
	o, m := options(t), newMember()
	changeAndSave(t, started(o, m), 1)
	m.put("/0/members/1/attributes")
	m.put("/0/version")
	must(t, started(o, m).round(t.Context()))
	files := names(t, o.Dir)
	if len(files) != 1 {
		t.Fatalf("without a change: %q", files)
	}
	must(t, os.Truncate(filepath.Join(o.Dir, files[0]), 100))
	must(t, started(o, m).round(t.Context()))
	if files = names(t, o.Dir); len(files) != 2 {
		t.Fatalf("after damage: %q", files)
	}
}

func TestGoodBackupsOutliveTrouble(t *testing.T) {
	for name, c := range map[string]struct {
		trouble func(*fakeMember)
		more    int
	}{
		"no quorum":      {func(m *fakeMember) { m.cutOff = true }, 0},
		"a damaged file": {func(m *fakeMember) { m.garbles = true }, 0},
		"different data": {func(m *fakeMember) { m.differs = true }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			o, m := options(t), newMember()
			s := started(o, m)
			changeAndSave(t, s, 2)
			good := names(t, o.Dir)
			c.trouble(m)
			for range 3 {
				if m.put("/1/k"); s.round(t.Context()) == nil {
					t.Error("the round has succeeded")
				}
			}
			all := names(t, o.Dir)
			if len(all) != 2+c.more || !slices.Contains(all, good[0]) || !slices.Contains(all, good[1]) {
				t.Errorf("%q became %q", good, all)
			}
		})
	}
}

func TestRoundsComeOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, m := options(t), newMember()
		o.Every = time.Minute
		changeAndSave(t, started(o, m), 1)
		written := time.Now().Add(-20 * time.Second)
		must(t, os.Chtimes(filepath.Join(o.Dir, names(t, o.Dir)[0]), written, written))
		s := New(o, m, m)
		go s.Run(t.Context())
		expect := func(after, success time.Duration, failures uint64) {
			t.Helper()
			<-time.After(after)
			synctest.Wait()
			if got := s.Status(); got.Success.Sub(written) != success || got.Failures != failures {
				t.Fatalf("%s after the first backup: %+v", time.Since(written), got)
			}
		}
		expect(39*time.Second, 0, 0)
		expect(time.Second, time.Minute, 0)
		m.change(func() { m.cutOff = true })
		expect(time.Minute+4*time.Second, time.Minute, 3) // after 0, 1 and 3 seconds
		m.change(func() { m.cutOff = false })
		expect(3*time.Second, 2*time.Minute+7*time.Second, 3)
	})
}
