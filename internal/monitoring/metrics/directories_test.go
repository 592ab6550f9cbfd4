package metrics

import (
	"slices"
	"testing"
)

func TestDirectoriesHaveNoNULByte(t *testing.T) {
	var d directories
	d.known.Store(&map[string]*use{otherDirectory: {}})
	for _, key := range []string{"\x00", "/", "/a\x00", "/a/\x00"} {
		d.of(key).v3.Add(1)
	}
	want := []Directory{{"/", 0, 2}, {"/a", 0, 1}, {otherDirectory, 0, 1}}
	if got := d.list(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
