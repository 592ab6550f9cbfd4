package share

import (
	"errors"
	"strings"
	"testing"

	"pando/store"
)

// shared returns a store that shares /s and has a file there.
func shared(t *testing.T) (*store.Store, *Sharing) {
	t.Helper()
	s := store.New(store.Options{})
	sharing := New(s)
	if result, _, _ := sharing.Begin(1, 1, Begins("/s", ""), Side{}); result.Err != nil {
		t.Fatal(result.Err)
	}
	sharing.Apply(2, 1, store.Command{Method: store.MethodPut, Path: "/1/s/file", Val: "1"})
	s.Publish(2, 1)
	return s, sharing
}

// TestRecordAgain: what a transaction did is done again by its record, and a damaged one is an error.
func TestRecordAgain(t *testing.T) {
	_, first := shared(t)
	record := first.FromV3(3, 1, []Write{{Key: "/s/a/b", Value: "2"}, {Key: "/s/file", Delete: true}, {Key: "/elsewhere", Value: "3"}}, false)
	s, again := shared(t)
	if err := again.Again(3, 1, record); err != nil {
		t.Fatal(err)
	}
	s.Publish(3, 1)
	if n, err := s.View().Lookup("/1/s/a/b"); err != nil || n.Value() != "2" {
		t.Errorf("%v, %v", n, err)
	}
	for _, gone := range []string{"/1/s/file", "/1/elsewhere"} {
		if _, err := s.View().Lookup(gone); err == nil {
			t.Errorf("%s is there", gone)
		}
	}
	for size := 1; size < len(record); size++ {
		_, damaged := shared(t)
		if err := damaged.Again(3, 1, record[:size]); err != nil && !errors.Is(err, errRecord) {
			t.Errorf("cut off at %d: %v", size, err)
		}
	}
}

// TestAdmit: a transaction may remove a file and write below it, and nothing may be left on both sides of a name.
func TestAdmit(t *testing.T) {
	_, s := shared(t)
	put := func(key string) Write { return Write{Key: key, Value: "1"} }
	gone := Write{Key: "/s/file", Delete: true}
	for _, row := range []struct {
		name    string
		writes  []Write
		refused bool
		invalid bool
	}{
		{"below a file", []Write{put("/s/file/a")}, true, false},
		{"below a file that is removed", []Write{put("/s/file/a"), gone}, false, false},
		{"below a file that is in a removed range", []Write{put("/s/file/a"), {Key: "/s/f", End: "/s/g", Delete: true}}, false, false},
		{"below another key of the transaction", []Write{put("/s/new"), put("/s/new/a")}, true, false},
		{"no clean path", []Write{put("/s/a/../b")}, true, true},
		{"a slash at the end", []Write{put("/s/a/")}, true, true},
		{"deeper than v2 programs can say", []Write{put("/s" + strings.Repeat("/a", store.MaxElements))}, true, true},
		{"no text", []Write{{Key: "/s/a", Value: "\xff"}}, true, true},
		{"elsewhere", []Write{put("/t/../b"), put("/s")}, false, false},
	} {
		err := s.Applied().Admit(row.writes, nil)
		var refusal *Refusal
		if errors.As(err, &refusal) != row.refused || row.refused && refusal.Invalid != row.invalid {
			t.Errorf("%s: %v", row.name, err)
		}
	}
}
