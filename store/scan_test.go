package store

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func TestScanVisitsEachDirectoryAfterItsKeys(t *testing.T) {
	s := New(Options{})
	applyAll(s, putKey("/d/a", "text"), putKey("/d/b", "\xff\x00"))
	var got []Entry
	index, err := Scan(bytes.NewReader(imageOf(t, s.Image())), func(e Entry) {
		if strings.HasPrefix(e.Path, "/1/") {
			got = append(got, e)
		}
	})
	want := []Entry{{Path: "/1/d/a", Bytes: 4}, {Path: "/1/d/b", Bytes: 2}, {Path: "/1/d", Dir: true}}
	if err != nil || index != 2 || !slices.Equal(got, want) {
		t.Errorf("got %v at index %d, want %v at index 2: %v", got, index, want, err)
	}
}
