package datadir_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pando/internal/host/datadir"
	"pando/test/harness/must"
)

func TestMovedAside(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	want := []string{dir + ".old", dir + "/.keep/old"}
	for _, withMember := range append([]string{dir, dir + "2"}, want...) {
		must.Succeed(t, os.MkdirAll(datadir.InMember(withMember), 0o700))
	}
	must.Succeed(t, os.Mkdir(dir+"/.keep/moving", 0o700))
	if got := datadir.MovedAside(dir); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
