package server

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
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
