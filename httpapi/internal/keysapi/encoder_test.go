package keysapi

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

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
