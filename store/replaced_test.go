package store

import (
	"strings"
	"testing"
)

func TestReplacedCountsALostValueOnce(t *testing.T) {
	const size = 10_000
	for name, c := range map[string]Command{
		"overwritten":                putKey("/d/k", ""),
		"deleted":                    {Method: MethodDelete, Path: "/1/d/k"},
		"deleted with its directory": {Method: MethodDelete, Path: "/1/d", Recursive: true},
	} {
		s := New(Options{})
		applyAll(s, putKey("/d/k", strings.Repeat("v", size)))
		before := s.View().Replaced()
		applyAll(s, c)
		if got := s.View().Replaced() - before; got < size || got >= 2*size {
			t.Errorf("a value of %d bytes was %s, which counts as %d bytes", size, name, got)
		}
	}
}
