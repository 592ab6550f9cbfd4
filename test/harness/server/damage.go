package server

import (
	"bytes"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/must"
)

// Flip changes one bit in every occurrence of a text, in the files that match a pattern.
func Flip(t testing.TB, pattern, text string) {
	t.Helper()
	files, _ := filepath.Glob(pattern) // a wrong pattern finds nothing
	found := false
	for _, name := range files {
		content, err := os.ReadFile(name)
		if err == nil && bytes.Contains(content, []byte(text)) {
			found = true
			err = os.WriteFile(name, bytes.ReplaceAll(content, []byte(text), append([]byte{text[0] ^ 1}, text[1:]...)), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if !found {
		t.Fatalf("%q is not in %s", text, pattern)
	}
}

// Checksums returns a checksum of each file below dir, by its relative name, to show that nothing
// has changed. A directory has the checksum 0.
func Checksums(t testing.TB, dir string) map[string]uint32 {
	t.Helper()
	sums := map[string]uint32{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			sums[name] = 0
			return err
		}
		f, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		defer f.Close()
		sum := crc32.NewIEEE()
		_, err = io.Copy(sum, f)
		sums[name] = sum.Sum32()
		return err
	})
	must.Succeed(t, err)
	return sums
}
