package durable

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pando/internal/host/fsys"
)

// slowFile records its content, and how many bytes each sync has found.
type slowFile struct {
	fsys.File
	latency time.Duration
	failure error // of each sync
	content []byte
	pieces  []int
	synced  int
}

func (f *slowFile) Write(b []byte) (int, error) { return f.WriteAt(b, int64(len(f.content))) }

func (f *slowFile) WriteAt(b []byte, offset int64) (int, error) {
	f.content = append(f.content[:offset], b...)
	return len(b), nil
}

func (f *slowFile) Datasync() error {
	<-time.After(f.latency)
	f.pieces, f.synced = append(f.pieces, len(f.content)-f.synced), len(f.content)
	return f.failure
}

func TestPiecesGrowWithTheDisksLatency(t *testing.T) {
	content := bytes.Repeat([]byte("012345678"), 1<<20)
	for latency, want := range map[time.Duration][]int{
		time.Millisecond:      slices.Repeat([]int{minPiece}, 17),
		20 * time.Millisecond: {minPiece, 2 << 20, 2 << 20, 2 << 20, 2 << 20},
		time.Second:           {minPiece, maxPiece},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &slowFile{latency: latency}
			g := Gentle(f)
			_, first := g.Write(content[:100])
			n, second := g.WriteAt(content[100:], 100)
			if first != nil || second != nil || n != len(content)-100 || !bytes.Equal(f.content, content) {
				t.Fatalf("%d bytes were written: %v, %v", n, first, second)
			}
			if !slices.Equal(f.pieces, want) {
				t.Errorf("with syncs of %v, the pieces are %v, want %v", latency, f.pieces, want)
			}
		})
	}
}

func TestAFailedSyncEndsTheWrite(t *testing.T) {
	f := &slowFile{failure: errors.New("bad disk")}
	if n, err := Gentle(f).Write(make([]byte, 2*minPiece)); n != minPiece || err != f.failure {
		t.Errorf("%d bytes were written: %v", n, err)
	}
}
