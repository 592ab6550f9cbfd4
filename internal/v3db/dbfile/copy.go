package dbfile

import (
	"bytes"
	"slices"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"
)

const (
	// A step reads stepBytes while writers wait. To gain on them it reads twice what they have
	// written since the last step on top of that, up to maxStep.
	stepBytes = 256 << 10
	maxStep   = 8 << 20
	// stepKeys is how many records are looked at in one go.
	stepKeys = 256
	// maxJournal is the size of the journal at which writers wait for the copy.
	maxJournal = 32 << 20
	// writeOverhead is what a write takes beside its key and value.
	writeOverhead = 80
)

// copying is a position that moves through all buckets. A write ahead of it is copied when the
// position gets there. A write behind it goes into the journal. File.writing guards it.
type copying struct {
	todo []string // buckets; the position is in the first
	next []byte   // the first key of it that has not been read

	journal      []write
	journalBytes int
	written      int // bytes since the last step, also ahead of the position
}

func (w write) size() int { return len(w.key) + len(w.value) + writeOverhead }

// note is called for each write.
func (c *copying) note(w write) {
	c.written += w.size()
	switch i := slices.Index(c.todo, string(w.bucket.Name())); {
	case i < 0, w.kind == createBucket:
	case w.kind == deleteBucket: // from now on the journal has all that is in it
		if c.todo = slices.Delete(c.todo, i, i+1); i == 0 {
			c.next = nil
		}
	case i > 0 || bytes.Compare(w.key, c.next) >= 0:
		return
	}
	w.key, w.value = bytes.Clone(w.key), bytes.Clone(w.value) // they may be parts of the mapped file
	c.journal = append(c.journal, w)
	c.journalBytes += w.size()
}

// beyondAllKeys returns the end of a range that has a whole bucket.
func beyondAllKeys() []byte { return bytes.Repeat([]byte{0xff}, bolt.MaxKeySize+1) }

// advance moves the position by a step, and adds what it passes to the journal. It is called with
// the lock of the generation's BatchTx, which shows what is not committed yet.
func (c *copying) advance(g *generation, end []byte) {
	left := min(stepBytes+2*c.written, maxStep)
	for c.written = 0; left > 0 && len(c.todo) > 0; {
		b := namedBucket(c.todo[0])
		keys, values := g.BatchTx().UnsafeRange(b, c.next, end, stepKeys)
		if len(keys) == 0 {
			c.todo, c.next = c.todo[1:], nil
		}
		for i := 0; i < len(keys) && left > 0; i++ {
			c.next = append(append(c.next[:0], keys[i]...), 0)
			if !g.isRevoked(b, keys[i]) {
				w := write{put, b, bytes.Clone(keys[i]), bytes.Clone(values[i])}
				c.journal, c.journalBytes, left = append(c.journal, w), c.journalBytes+w.size(), left-w.size()
			}
		}
	}
}

// namedBucket is a bucket of which only the name is known. That is enough for a BatchTx to read it.
type namedBucket string

// ID implements backend.Bucket, as the other methods do.
func (namedBucket) ID() backend.BucketID    { return -1 }
func (b namedBucket) Name() []byte          { return []byte(b) }
func (b namedBucket) String() string        { return string(b) }
func (namedBucket) IsSafeRangeBucket() bool { return false }
