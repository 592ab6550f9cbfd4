package past

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/diskspace"
	"pando/internal/host/fsys"
	"pando/internal/member/machine"
	"pando/internal/network/peer"
	"pando/internal/security/budget"
	"pando/internal/v3db"
	"pando/raft/wal"
	"pando/store"
)

// rig is a member without raft, with a clock and a disk whose room the test sets.
type rig struct {
	*Past
	t       *testing.T
	store   *store.Store
	machine *machine.Machine
	now     time.Time
	free    int64
	leadsIn uint64
	others  []Moment
}

func (g *rig) View() *store.View          { return g.store.View() }
func (g *rig) Database() *v3db.Database   { return g.machine.Database() }
func (g *rig) LeadsIn() uint64            { return g.leadsIn }
func (g *rig) FreeBytes() int64           { return g.free }
func (g *rig) AwaitCollection(int)        {}
func (g *rig) Handle(string, peer.Answer) {}
func (g *rig) PandoPeers() []uint64       { return []uint64{0, 1}[:len(g.others)] }

func (g *rig) Ask(_ context.Context, to uint64, _ string, _ peer.Reuse, _ []byte) (int, []byte, error) {
	text, err := json.Marshal(g.others[to])
	return http.StatusOK, text, err
}

func newRig(t *testing.T) *rig {
	g := &rig{t: t, store: store.New(store.Options{}), now: time.Unix(1e9, 0), free: 1 << 40, leadsIn: 1}
	g.machine = machine.NewPast(g.store, false, nil)
	dir := t.TempDir()
	g.Past = New(g, Options{
		FS: fsys.OS, SnapDir: filepath.Join(dir, "snap"), WALDir: filepath.Join(dir, "wal"), Keep: time.Hour, Bytes: 1 << 30,
		Now: func() time.Time { return g.now }, Peers: g, Logger: zap.NewNop(),
	})
	g.Open(0)
	t.Cleanup(func() { g.Close() })
	return g
}

func (g *rig) ok(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func put(value string) store.Command {
	return store.Command{Method: store.MethodPut, Path: "/1/a", Val: value}
}

// write applies an entry after a while.
func (g *rig) write(after time.Duration, raftIndex uint64, value string) {
	g.now = g.now.Add(after)
	g.store.Apply(raftIndex, 1, put(value))
	g.store.Publish(raftIndex, 1)
	g.Published()
}

func TestTimesLeadToIndexes(t *testing.T) {
	g := newRig(t)
	began := g.now
	for i := range uint64(5000) { // in five seconds
		g.write(time.Millisecond, i+1, "")
		if i%100 == 0 {
			g.flush()
		}
	}
	g.Close()
	milestones := g.milestones.files()[0]
	if milestones.size > 1300*(frameHead+milestoneBytes) {
		t.Errorf("the marks take %d bytes", milestones.size)
	}
	g.ok(os.Truncate(milestones.path(), milestones.size+7)) // a torn end
	g.Past = New(g, g.o)
	g.Open(5000)
	g.write(time.Hour, 5001, "")
	for ms, least := range map[uint64]uint64{1: 1, 777: 777, 3333: 3233, 5000: 5000, 3_605_000: 5001} {
		m, err := g.When(t.Context(), began.Add(time.Duration(ms)*time.Millisecond))
		if err != nil || m.Index < least || m.Index > min(ms, 5001) || !m.Exact {
			t.Errorf("after %d ms: %+v, %v", ms, m, err)
		}
	}
	if _, err := g.When(t.Context(), began); !errors.As(err, new(*BeyondReach)) {
		t.Errorf("before the first mark: %v", err)
	}
}

func TestTimesOfAnotherProgramAreUnknown(t *testing.T) {
	g := newRig(t)
	g.write(0, 1, "")
	g.Close()
	began, segment := g.now, filepath.Join(g.o.WALDir, "0.wal")
	g.ok(errors.Join(os.MkdirAll(g.o.WALDir, 0o700), os.WriteFile(segment, nil, 0o600), os.Chtimes(g.milestones.files()[0].path(), began, began)))
	g.ok(os.Chtimes(segment, began, began.Add(time.Second))) // it has not run for long
	g.Past = New(g, g.o)
	g.Open(50)
	g.write(time.Hour, 50, "replayed")
	g.write(time.Hour, 51, "")
	_, err := g.When(t.Context(), began.Add(time.Minute))
	if beyond, _ := errors.AsType[*BeyondReach](err); beyond == nil || !beyond.Oldest.Time.Equal(began.Add(time.Hour)) {
		t.Errorf("while the other program ran: %v", err)
	}
	if m, err := g.When(t.Context(), g.now.Add(-time.Minute)); err != nil || m.Index != 2 {
		t.Errorf("afterwards: %+v, %v", m, err)
	}
}

func TestTimesOfDamagedMarksAreUnknown(t *testing.T) {
	for _, inNewest := range []bool{true, false} {
		g := newRig(t)
		began := g.now
		for i := range uint64(3) {
			g.write(time.Minute, i+1, "")
		}
		g.flush()
		last := uint64(3)
		if !inNewest {
			g.ok(g.milestones.close())
			last++
			g.write(time.Minute, last, "")
		}
		g.Close()
		name := g.milestones.files()[0].path()
		data, err := os.ReadFile(name)
		g.ok(err)
		data[frameHead+milestoneBytes] ^= 1 // in the second milestone
		g.ok(os.WriteFile(name, data, 0o600))
		g.Past = New(g, g.o)
		g.Open(last)
		g.write(time.Hour, last+1, "")
		if m, err := g.When(t.Context(), began.Add(3*time.Minute)); !errors.As(err, new(*BeyondReach)) {
			t.Errorf("in the newest file %v: %+v, %v", inNewest, m, err)
		}
	}
}

func TestAFollowerAsksWhatWasCurrent(t *testing.T) {
	g := newRig(t)
	g.leadsIn = 0
	g.write(0, 1, "")
	for want, others := range map[uint64][]Moment{1: nil, 9: {{Index: 9}, {Index: 4}}, 5: {{Index: 9}, {Index: 5, Exact: true}}} {
		g.others = others
		if m, err := g.When(t.Context(), g.now); err != nil || m.Index != want {
			t.Errorf("with %v: %+v, %v", others, m, err)
		}
	}
}

func TestAReplayIsCheckedAndCharged(t *testing.T) {
	g := newRig(t)
	log, err := wal.Create(fsys.OS, g.o.WALDir, wal.Metadata{}, wal.Options{SegmentSize: 64 << 10})
	g.ok(err)
	defer log.Close()
	for i, value := range []string{"one", "two", "not in the log", "four"} {
		c, entry := put(value), wal.Entry{Term: 1, Index: uint64(i + 1)}
		if i != 2 {
			entry.Data = c.Marshal()
		}
		g.ok(log.Append(wal.Batch{Entries: []wal.Entry{entry}}))
		g.write(time.Second, entry.Index, value)
	}
	account := budget.New(budget.Options{}).Account(t.Context())
	s, err := g.AtIndex(t.Context(), &budget.Hold{Account: account}, Scope{}, 2)
	if g.ok(err); s.View.Root().Child("1").Child("a").Value() != "two" {
		t.Errorf("the state at 2 is that of %d", s.View.Index)
	}
	if _, err := g.AtIndex(t.Context(), &budget.Hold{Account: account}, Scope{}, 3); !errors.As(err, new(*BeyondReach)) {
		t.Errorf("a replay that went astray: %v", err)
	}
	small := budget.New(budget.Options{Process: 1 << 10, Memory: 1 << 10}).Account(t.Context())
	if _, err := g.AtIndex(t.Context(), &budget.Hold{Account: small}, Scope{}, 2); err != budget.ErrMemory {
		t.Errorf("without memory: %v", err)
	}
}

// Each ten minutes bring a segment of 16 MiB and a snapshot. The last two of each are in use.
func TestPrune(t *testing.T) {
	for name, c := range map[string]struct {
		bytes, free int64
		want        string
	}{
		"an hour, with few snapshots": {1 << 30, 1 << 40, "snap 500 700 900, wal 500 600 700 800 900"},
		"the bound":                   {50 << 20, 1 << 40, "snap 700 900, wal 700 800 900"},
		"a disk that fills up":        {1 << 30, diskspace.LeftByPast - 120<<20, "snap 900, wal 900"},
		"a full disk":                 {1 << 30, 0, "snap, wal"},
		"none":                        {0, 1 << 40, "snap, wal"},
	} {
		g := newRig(t)
		g.o.Bytes, g.free = c.bytes, c.free
		for i := range uint64(12) {
			g.write(10*time.Minute, max(1, 100*i), "")
			for file, size := range map[string]int64{
				filepath.Join(g.o.WALDir, fmt.Sprintf("%016x-%016x.wal", i, 100*i)):   16 << 20,
				filepath.Join(g.o.SnapDir, fmt.Sprintf("%016x-%016x.snap", 1, 100*i)): 1 << 10,
			} {
				g.ok(errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600), os.Truncate(file, size)))
				if i < 10 {
					g.ok(g.Retire(file))
				}
			}
		}
		new(pruner).prune(g.Past)
		s, got := g.stock(), []string{"snap", "wal"}
		for i, files := range [][]file{s.snapshots, s.segments} {
			retired := slices.DeleteFunc(slices.Clone(files), func(f file) bool { return !g.retired(f) })
			for _, f := range retired {
				got[i] += fmt.Sprint(" ", f.index)
			}
			if len(files)-len(retired) != 2 {
				t.Errorf("%s: files in use are gone: %v", name, files)
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
