package boltfile

import (
	"bytes"
	"errors"
	"io"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// This file copies the v3 database of a server that goes on writing to it, Pando or etcd.
//
// The server holds bbolt's lock, so no transaction can be opened beside it, and pages are only sure to
// stay as they are until the next commit. A large file cannot be read in that time, but most of it is
// the bucket of revisions, whose records never change: new ones are appended, and only a compaction
// removes any. So the revisions are copied in pieces, each between two commits, and the last piece
// together with all other buckets. The copy is the database as of that last moment, provided that no
// compaction has run meanwhile.

var errCompaction = errors.New("a compaction is running")

const (
	// pieceBytes of revisions are read in well under a millisecond, which is less than a commit takes.
	pieceBytes = 256 << 10
	// A copy begins again after a compaction, and waits for one that runs: some 30 s in all.
	copyAttempts    = 60
	compactionPause = 500 * time.Millisecond
)

// CopyLive makes the file to, or replaces it. It is not durable.
func CopyLive(from io.ReaderAt, to string) error {
	for range copyAttempts {
		if err := copyOnce(from, to); !errors.Is(err, errCompaction) {
			return err
		}
		time.Sleep(compactionPause)
	}
	return ErrBusy
}

func copyOnce(from io.ReaderAt, to string) (err error) {
	if err := os.Remove(to); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	db, err := bolt.Open(to, 0o600, &bolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	var after, compacted []byte
	for first := true; ; first = false {
		var p piece
		if err := BetweenCommits(from, func(t *Tree) error { return p.read(t, after) }); err != nil {
			return err
		}
		if !bytes.Equal(p.scheduled, p.finished) || !first && !bytes.Equal(p.finished, compacted) {
			return errCompaction
		}
		if err := db.Update(p.write); err != nil || p.last {
			return err
		}
		after, compacted = p.records[len(p.records)-1].key, p.finished
	}
}

// piece is what was read between two commits.
type piece struct {
	scheduled, finished []byte // the revisions of the latest compaction, and of the latest that has ended
	records             []record
	last                bool // it has the last revision, and all other buckets
	sums                Seal
	sealed              bool // it is the last, and sums are those of the whole database
}

// record is a key with its value. Without a key it stands for the bucket itself, which may be empty.
type record struct{ bucket, key, value []byte }

// read replaces p by the revisions that follow a key.
func (p *piece) read(t *Tree, after []byte) error {
	*p = piece{last: true}
	buckets, err := t.Buckets()
	if err != nil {
		return err
	}
	err = t.Scan(buckets[schema.Meta.String()], nil, func(key, value []byte) bool {
		if bytes.Equal(key, schema.ScheduledCompactKeyName) {
			p.scheduled = value
		} else if bytes.Equal(key, schema.FinishedCompactKeyName) {
			p.finished = value
		}
		return true
	})
	size := 0
	err = errors.Join(err, t.Scan(buckets[schema.Key.String()], after, func(key, value []byte) bool {
		if p.last = size < pieceBytes; p.last {
			p.records, size = append(p.records, record{schema.Key.Name(), key, value}), size+len(key)+len(value)
		}
		return p.last
	}))
	if err != nil || !p.last {
		return err
	}
	p.sums, p.sealed = ParseSeal(t.Transaction,
		Sequence(buckets[schema.Meta.String()]), Sequence(buckets[schema.Key.String()]))
	for name, bucket := range buckets {
		id := []byte(name)
		p.records = append(p.records, record{bucket: id})
		if name != schema.Key.String() {
			err = errors.Join(err, t.Scan(bucket, nil, func(key, value []byte) bool {
				p.records = append(p.records, record{id, key, value})
				return true
			}))
		}
	}
	return err
}

func (p *piece) write(tx *bolt.Tx) error {
	for _, r := range p.records {
		b, err := tx.CreateBucketIfNotExists(r.bucket)
		if err == nil && r.key != nil {
			b.FillPercent = 0.9 // the keys come in order
			err = b.Put(r.key, r.value)
		}
		if err != nil {
			return err
		}
	}
	if p.sealed {
		return p.sums.Write(tx)
	}
	return nil
}
