package measure

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/bench/record"
)

func TestBenchmarkValues(t *testing.T) {
	got := benchmarkValues("cpu: x\nBenchmarkA\n    a_test.go:1: 3 ms\nBenchmarkA-2   \t      10\t   49.50 ms-gap\t  7 B/key\n" +
		"BenchmarkB/v2-put/n=1-16 \t 1\t  -1.5 %-more\nPASS\n")
	if want := (map[string]float64{"ms-gap": 49.5, "B/key": 7, "v2-put/n=1 %-more": -1.5}); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// A benchmark that has moved would otherwise be missed only at the end of a release's run.
func TestBenchmarksExist(t *testing.T) {
	for _, b := range record.Benchmarks {
		name, _, _ := strings.Cut(b.Name, "/")
		files, _ := filepath.Glob(filepath.Join("../../..", b.Package, "*_test.go")) // the pattern is valid
		if !slices.ContainsFunc(files, func(file string) bool {
			text, err := os.ReadFile(file)
			return err == nil && bytes.Contains(text, []byte("func Benchmark"+name+"("))
		}) {
			t.Errorf("%s has no Benchmark%s", b.Package, b.Name)
		}
	}
}
