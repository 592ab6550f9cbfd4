package share

import (
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pando/store"
)

// sides is a store, and a map that stands for the v3 side.
type sides struct {
	*Sharing
	v3     map[string]string
	random *rand.Rand
}

func newSides(seed uint64) *sides {
	return &sides{New(store.New(store.Options{HistorySize: 1})), map[string]string{}, rand.New(rand.NewPCG(seed, 0))}
}

func (s *sides) pick(from ...string) string { return from[s.random.IntN(len(from))] }

// key has names that sort differently as names and as parts of keys.
func (s *sides) key() string {
	key := "/s"
	for range 1 + s.random.IntN(3) {
		key += s.pick("/a", "/a-", "/a-.", "/a.b", "/a0", "/b")
	}
	return key
}

func (s *sides) keys(from, end string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, key := range slices.Sorted(maps.Keys(s.v3)) {
			if from <= key && key < end && !yield(key, s.v3[key]) {
				return
			}
		}
	}
}

func (s *sides) files() map[string]string { return maps.Collect(s.Applied().filesFrom("/s", "/s/")) }

func (s *sides) toV3(writes ...Write) {
	for _, w := range writes {
		maps.DeleteFunc(s.v3, func(key, _ string) bool { return w.meets(key, key+"\x00") })
		if !w.Delete {
			s.v3[w.Key] = w.Value
		}
	}
}

func (s *sides) writeV2() {
	method := s.pick(store.MethodPut, store.MethodPut, store.MethodPut, store.MethodDelete, store.MethodSync)
	_, writes := s.Apply(1, 1, store.Command{
		Method: method, Path: inKeys(s.key()), Val: s.pick("1", "2"), Recursive: true, Dir: s.random.IntN(6) == 0,
		Expiration: 2e18 + s.random.Int64N(30), Time: 2e18 + s.random.Int64N(10),
	})
	s.toV3(writes...)
}

func (s *sides) writeV3() {
	w := Write{Key: s.key(), Value: s.pick("1", "2")}
	w.Delete = s.v3[w.Key] != "" && s.random.IntN(2) == 0
	if expired := w.Delete && w.Value == "1"; expired || s.Applied().Admit([]Write{w}, s.keys) == nil {
		s.toV3(w)
		s.FromV3(1, 1, []Write{w}, expired)
	}
}

// TestFilesInKeyOrder: from any key on, files come in the order in which v3 has them.
func TestFilesInKeyOrder(t *testing.T) {
	for seed := range uint64(500) {
		s := newSides(seed)
		for range 40 {
			key := s.key()
			if result, _ := s.Apply(1, 1, store.Command{Method: store.MethodPut, Path: inKeys(key)}); result.Err == nil {
				s.v3[key] = ""
			}
		}
		from := s.key() + s.pick("", "/", "//", "\x00", "-")
		var got []string
		for key := range s.Applied().filesFrom("/s", from) {
			got = append(got, key)
		}
		if want := slices.Sorted(maps.Keys(maps.Collect(s.keys(from, "/s0")))); !slices.Equal(got, want) {
			t.Fatalf("seed %d, from %q:\n%q, want\n%q", seed, from, got, want)
		}
	}
}

// TestSteps: whatever is written between the steps, a complete share has equal sides. No step
// changes the side that is kept, and a refused share has changed nothing.
func TestSteps(t *testing.T) {
	completed := map[string]int{}
	for seed := range uint64(3000) {
		s := newSides(seed)
		for range 15 {
			s.writeV2()
		}
		s.v3 = s.files()
		for range s.random.IntN(2) * 6 {
			s.writeV2()
			s.writeV3()
		}
		keep := s.pick("", KeepV2, KeepV3)
		result, _, _ := s.Step(1, 1, BeginsInSteps("/s", keep), s.keys, false)
		changed := map[string]bool{}
		for step := Steps("/s"); s.store.Pending() != nil; {
			[]func(){s.writeV2, s.writeV3, func() {}}[s.random.IntN(3)]()
			step.PrevIndex = 1 + s.random.Uint64N(2)
			before := s.files()
			var writes []Write
			result, writes, _ = s.Step(1, 1, step, s.keys, false)
			s.toV3(writes...)
			changed[KeepV2] = changed[KeepV2] || !maps.Equal(before, s.files())
			changed[KeepV3] = changed[KeepV3] || len(writes) > 0
		}
		switch refused := result.Err != nil; {
		case changed[keep], refused && (changed[KeepV2] || changed[KeepV3]), refused == s.Active():
			t.Fatalf("seed %d, keep %q: %v, changed: %v", seed, keep, result.Err, changed)
		case refused:
		case !maps.Equal(s.files(), s.v3):
			t.Fatalf("seed %d, keep %q:\nv2 has %v\nv3 has %v", seed, keep, s.files(), s.v3)
		default:
			completed[keep]++
		}
	}
	if min(completed[""], completed[KeepV2], completed[KeepV3]) < 30 {
		t.Errorf("too few shares were completed: %v", completed)
	}
}
