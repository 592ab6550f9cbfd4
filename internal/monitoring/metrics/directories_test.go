package metrics

import (
	"slices"
	"testing"

	"pando/client"
)

func TestDirectoriesHaveNoNULByte(t *testing.T) {
	var d directories
	d.known.Store(&map[string]*use{otherDirectory: {}})
	for _, key := range []string{"\x00", "/", "/a\x00", "/a/\x00"} {
		d.of(key).v3.Add(1)
	}
	want := []client.Directory{{Directory: "/", V3: 2}, {Directory: "/a", V3: 1}, {Directory: otherDirectory, V3: 1}}
	if got := d.list(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
