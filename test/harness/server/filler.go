package server

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"pando/test/harness/must"
)

// Filler is the name of the file that FillDisk writes.
const Filler = "fill"

// FillDisk uses up a SmallDisk, as another program might. It returns the file that does so.
func FillDisk(t testing.TB, dir string) string {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, Filler))
	must.Succeed(t, err)
	defer f.Close()
	for block := make([]byte, 1<<20); len(block) > 0; {
		_, err := f.Write(block)
		if errors.Is(err, syscall.ENOSPC) {
			block = block[:len(block)/2]
		} else {
			must.Succeed(t, err)
		}
	}
	return f.Name()
}
