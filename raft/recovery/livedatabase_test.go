package recovery

import (
	"bytes"
	"io"
	"testing"
)

type writerFunc func([]byte) (int, error)

func (w writerFunc) Write(p []byte) (int, error) { return w(p) }

// TestCopyBetweenCommits: a commit between any two pieces spoils a copy.
func TestCopyBetweenCommits(t *testing.T) {
	file := bytes.Repeat([]byte("page"), copyBatch/2+100) // three pieces
	for commitAfter := 1; commitAfter <= 3; commitAfter++ {
		var copied bytes.Buffer
		want, pieces := bytes.Clone(file), 0
		server := writerFunc(func(p []byte) (int, error) {
			if pieces++; pieces == commitAfter {
				file[4096+64]++
			}
			return len(p), nil
		})
		whole, err := copyBetweenCommits(io.MultiWriter(&copied, server), bytes.NewReader(file))
		if err != nil || whole != (commitAfter == 3) || whole && !bytes.Equal(copied.Bytes(), want) {
			t.Errorf("a commit after piece %d: %v, %v, %d bytes", commitAfter, whole, err, copied.Len())
		}
	}
}
