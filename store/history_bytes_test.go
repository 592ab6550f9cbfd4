package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"pando/eventhistory"
	"pando/test/harness/need"
)

const testHistoryBytes = 2 << 20

func boundedStore() *Store { return New(Options{HistorySize: 20_000, HistoryBytes: testHistoryBytes}) }

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// The bound holds for the heap, whatever makes the events large and however they come.
func TestHistoryBytesBoundTheHeap(t *testing.T) {
	large := strings.Repeat("x", 60<<10)
	for name, row := range map[string]struct {
		rounds int
		round  []Command
	}{
		"values":    {200, []Command{putKey("/k", large)}},
		"names":     {200, []Command{putKey("/"+large, "v")}},
		"slashes":   {200, []Command{putKey("/k"+strings.Repeat("/", len(large)), "v")}},
		"unused":    {200, []Command{putKey("/k", "v"), {Method: MethodDelete, Path: "/1/k", Val: large}}},
		"refreshes": {200, []Command{putKey("/k", large), {Method: MethodPut, Path: "/1/k", Refresh: &yes}}},
		"small":     {20_000, []Command{putKey("/k", "v")}},
	} {
		for _, replay := range []bool{false, true} {
			s := boundedStore()
			before := liveHeap()
			for i := range row.rounds * len(row.round) {
				c, err := UnmarshalShared(row.round[i%len(row.round)].Marshal())
				must(t, err)
				if replay {
					s.Replay(1, 1, c)
					continue
				}
				c.Path = strings.Clone(c.Path)
				e := s.Apply(1, 1, c).Event
				e.Encoded(func(*eventhistory.Event) []byte { return make([]byte, 6*e.Size()) })
				s.Publish(1, 1)
			}
			if pending := len(s.pending); name == "values" && pending*2*len(large) > testHistoryBytes {
				t.Errorf("%d events wait to be published", pending)
			}
			s.Publish(1, 1)
			if took := liveHeap() - before; took > testHistoryBytes*5/4 || s.Hub().Len() < 10 {
				t.Errorf("%s, replay %t: %d events take %d bytes", name, replay, s.Hub().Len(), took)
			}
		}
	}
}

func TestRefreshKeepsNoValue(t *testing.T) {
	s, value := boundedStore(), strings.Repeat("x", 300<<10)
	applyAll(s, putKey("/k", value))
	before := liveHeap()
	for range 100 {
		e := s.Apply(1, 1, Command{Method: MethodPut, Path: "/1/k", Refresh: &yes, Expiration: oldest}).Event
		defer func() { // all answers stay alive until the end
			if *e.Node.Value != value || *e.PrevNode.Value != value {
				t.Error("the answer lacks a value")
			}
		}()
	}
	s.Publish(1, 1)
	took := liveHeap() - before
	copies := bytes.Count(imageOf(t, s.Image()), []byte(value))
	if took > int64(len(value)) || copies != 2 || s.Hub().Len() != 101 {
		t.Errorf("%d events take %d bytes; the image has the value %d times", s.Hub().Len(), took, copies)
	}
}

func TestWaitingWatcherGetsAnEventAboveTheBound(t *testing.T) {
	s, key := New(Options{HistoryBytes: 1}), []eventhistory.Target{{Path: "/1/k"}}
	w, err := s.Watch(key, false, 0, nil)
	must(t, err)
	applyAll(s, putKey("/k", "first"), putKey("/k", "second"))
	if e, err := w.Poll(); err != nil || *e.Node.Value != "first" {
		t.Errorf("%v, %v", e, err)
	}
	var refusal *Error
	if _, err := s.Watch(key, false, 1, nil); !errors.As(err, &refusal) || refusal.Code != CodeIndexCleared {
		t.Errorf("a watcher that is behind gets %v", err)
	}
}

// heapProbe is an empty reader that notes the live heap.
type heapProbe struct{ bytes int64 }

func (p *heapProbe) Read([]byte) (int, error) {
	p.bytes = liveHeap()
	return 0, io.EOF
}

// A store with a full history reads a much larger one, and holds no more than one meanwhile.
func TestRestoreStaysWithinHistoryBytes(t *testing.T) {
	need.Long(t)
	need.NoRaceDetector(t)
	for _, fill := range []string{"x", "\x01", "\xff"} {
		unbounded, want, s := imageStore(0), boundedStore(), boundedStore()
		for i := range 60 {
			c := putKey(fmt.Sprint("/", i%2), fmt.Sprint(i, strings.Repeat(fill, 63<<10)))
			applyAll(unbounded, c)
			applyAll(want, c)
		}
		image := imageOf(t, unbounded.Image())
		before, probe, cut := liveHeap(), &heapProbe{}, bytes.LastIndex(image, []byte(`{"action"`))
		for range 30 {
			applyAll(s, putKey("/own", strings.Repeat("x", 63<<10)))
		}
		must(t, s.Restore(io.MultiReader(bytes.NewReader(image[:cut]), probe, bytes.NewReader(image[cut:]))))
		if took := probe.bytes - before; took > testHistoryBytes*5/4 {
			t.Errorf("%q: the restore takes %d bytes", fill, took)
		}
		if !bytes.Equal(imageOf(t, s.Image()), imageOf(t, want.Image())) {
			t.Errorf("%q: %d events differ from the %d applied ones", fill, s.Hub().Len(), want.Hub().Len())
		}
	}
}
