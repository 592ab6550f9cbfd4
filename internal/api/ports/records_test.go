package ports

import (
	"bytes"
	"crypto/rand"
	"io"
	"slices"
	"testing"
)

// recordWriter cuts what it gets into records, as TLS does, and keeps the writes to the socket.
type recordWriter struct {
	recordJoiner
	sent [][]byte
	err  error
}

func (w *recordWriter) Write(p []byte) (int, error) {
	for record := range slices.Chunk(p, recordBytes) {
		if _, err := w.pass(record, w.send); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (w *recordWriter) send(p []byte) (int, error) {
	w.sent = append(w.sent, bytes.Clone(p))
	return len(p), w.err
}

func TestRecordsAreJoined(t *testing.T) {
	for size, writes := range map[int]int{1: 1, recordBytes: 1, recordBytes + 1: 1, maxJoined: 1, 5 * maxJoined: 5} {
		w, p := &recordWriter{}, make([]byte, size)
		rand.Read(p)
		n, err := w.write(w, p)
		if n != size || err != nil || len(w.sent) != writes || !bytes.Equal(slices.Concat(w.sent...), p) {
			t.Errorf("%d bytes: %d written in %d writes, want them unchanged in %d: %v", size, n, len(w.sent), writes, err)
		}
		w.err = io.ErrClosedPipe
		if _, err := w.write(w, p); err != w.err {
			t.Errorf("%d bytes to a closed socket: %v", size, err)
		}
	}
}
