package durable

import (
	"time"

	"pando/internal/host/fsys"
)

const (
	// These bound how many bytes are written between two syncs. A fast disk gets the smallest pieces.
	minPiece, maxPiece = 512 << 10, 8 << 20
	// pieceRate sizes the pieces on a disk whose syncs are slow, in bytes a second. Small pieces would
	// take such a disk so long that the log would wait for its next segment, and would spare the log little.
	pieceRate = 100 << 20
)

// Gentle returns a file that is synced in pieces while it is written, because the log's small syncs wait
// behind each large sync on the same disk. Log segments, snapshots, backups and copies are written in this way.
// The last piece is durable only after the caller's own sync.
func Gentle(f fsys.File) fsys.File { return &gentle{File: f} }

type gentle struct {
	fsys.File
	dirty    int           // bytes since the last sync
	quickest time.Duration // of all syncs so far, or 0 before the first
}

func (g *gentle) Write(b []byte) (int, error) {
	return g.inPieces(b, func(piece []byte, _ int) (int, error) { return g.File.Write(piece) })
}

func (g *gentle) WriteAt(b []byte, offset int64) (int, error) {
	return g.inPieces(b, func(piece []byte, done int) (int, error) { return g.File.WriteAt(piece, offset+int64(done)) })
}

// inPieces syncs each full piece before it begins the next.
func (g *gentle) inPieces(b []byte, write func(piece []byte, done int) (int, error)) (done int, err error) {
	for done < len(b) {
		if g.dirty >= g.piece() {
			if err := g.sync(); err != nil {
				return done, err
			}
		}
		piece := b[done:min(len(b), done+g.piece()-g.dirty)]
		n, err := write(piece, done)
		done, g.dirty = done+n, g.dirty+n
		if err != nil || n < len(piece) {
			return done, err
		}
	}
	return done, nil
}

func (g *gentle) piece() int {
	return min(max(minPiece, int(g.quickest.Seconds()*pieceRate)), maxPiece)
}

func (g *gentle) sync() error {
	began := time.Now()
	err := g.Datasync()
	if took := time.Since(began); g.quickest == 0 || took < g.quickest {
		g.quickest = took
	}
	g.dirty = 0
	return err
}
