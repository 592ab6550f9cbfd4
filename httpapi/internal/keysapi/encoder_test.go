package keysapi

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pando/eventhistory"
	"pando/httpapi/internal/wire"
	"pando/store"
	"pando/test/harness/etcdjson"
)

// Long strings go out in pieces; the cuts must not show.
func TestLongStringsAreCutBetweenCharacters(t *testing.T) {
	for _, s := range []string{"<plain>", "\u2028\n", "é 世 😀", "\xff\xfe", "\xc3", "\xe4\xb8", "\x80\x80\x80\x80\x80"} {
		for shift := range 5 {
			long := strings.Repeat("x", shift) + strings.Repeat(s, 3*wire.ChunkSize/len(s))
			w := httptest.NewRecorder()
			enc := newEncoder(w)
			enc.string(long)
			enc.end()
			enc.free()
			if w.Body.String() != string(etcdjson.Escape(long)) {
				t.Errorf("%q, %d bytes further on: cut in the wrong place", s, shift)
			}
		}
	}
}

// slowWriter takes a millisecond for each write.
type slowWriter struct {
	*httptest.ResponseRecorder
	busy time.Duration
}

func (w *slowWriter) Write(p []byte) (int, error) {
	<-time.After(time.Millisecond)
	w.busy += time.Millisecond
	return len(p), nil
}

func TestOnlyVeryLongResponsesSleep(t *testing.T) {
	for size, sleeps := range map[int]bool{5 << 20: false, 10 << 20: true} {
		synctest.Test(t, func(t *testing.T) {
			w, began := &slowWriter{ResponseRecorder: httptest.NewRecorder()}, time.Now()
			enc := newEncoder(w)
			defer enc.free()
			enc.string(strings.Repeat("v", size))
			enc.end()
			if slept := time.Since(began) - w.busy; (slept > 0) != sleeps {
				t.Errorf("a response of %d MiB has slept for %v", size>>20, slept)
			}
		})
	}
}

// BenchmarkEncode is the bytes of answers alone: of a write, and of a listing for each of its keys.
func BenchmarkEncode(b *testing.B) {
	value := "some value with \"quotes\" in it"
	b.Run("event", func(b *testing.B) {
		node := eventhistory.Node{Key: "/1/some/key", Value: &value, ModifiedIndex: 123_456, CreatedIndex: 123_456}
		e := encoder{buf: make([]byte, 0, 1<<10)}
		b.ReportAllocs()
		for b.Loop() {
			e.buf = e.buf[:0]
			e.event(&eventhistory.Event{Action: "set", Node: node, PrevNode: &node})
		}
	})
	b.Run("listing", func(b *testing.B) {
		const keys = 1000
		s := store.New(store.Options{})
		for i := range keys {
			s.Apply(1, 1, store.Command{Method: store.MethodPut, Path: fmt.Sprint("/1/d0/", i), Val: strings.Repeat("v", 100)})
		}
		s.Publish(1, 1)
		dir, _ := s.View().Lookup("/1/d0")
		e := encoder{buf: make([]byte, 0, 1<<20)}
		b.ReportAllocs()
		for b.Loop() {
			e.buf = e.buf[:0]
			e.topNode(dir, "/d0", true, nil)
		}
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/keys, "ns/key")
	})
}
