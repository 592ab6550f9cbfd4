// Package seal keeps checksums of all records in a v3 database. bbolt has none for its data.
//
// A checksum is the sum of a CRC-32C for each bucket and each record, so a write updates it without
// reading anything else. The seal lies in the sequence numbers of two buckets, which etcd neither
// uses nor hashes:
//
//	key   the checksum of the records in this bucket
//	meta  the low half of the ID of the transaction, and the checksum of everything else
//
// A seal counts only if the file's last transaction has written it. A commit by etcd or an earlier
// release makes it void, and their defragmentation drops it.
package seal

import (
	"bytes"
	"errors"
	"hash/crc32"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// Sums are the two checksums.
type Sums struct{ Keys, Rest uint32 }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Of returns the share of one record, or of the bucket itself if key is nil.
func Of(bucket, key, value []byte) Sums {
	crc := crc32.Update(crc32.Update(uint32(len(key)), castagnoli, key), castagnoli, value)
	if key != nil && bytes.Equal(bucket, schema.Key.Name()) {
		return Sums{Keys: spread(crc)}
	}
	return Sums{Rest: spread(crc32.Update(crc, castagnoli, bucket))}
}

// spread maps CRCs one to one. The same flip in two records changes the same bits of both CRCs,
// which would cancel out in a sum too often.
func spread(crc uint32) uint32 {
	crc *= 0x9e3779b1
	return crc ^ crc>>15
}

// Plus adds a share.
func (s Sums) Plus(o Sums) Sums { return Sums{s.Keys + o.Keys, s.Rest + o.Rest} }

// Minus takes a share away.
func (s Sums) Minus(o Sums) Sums { return Sums{s.Keys - o.Keys, s.Rest - o.Rest} }

// Compute reads all records.
func Compute(tx *bolt.Tx) (s Sums) {
	_ = tx.ForEach(func(name []byte, b *bolt.Bucket) error { // it fails only if this does
		s = s.Plus(Of(name, nil, nil))
		return b.ForEach(func(key, value []byte) error {
			s = s.Plus(Of(name, key, value))
			return nil
		})
	})
	return s
}

// Parse returns the seal in the two sequence numbers, and whether that transaction has written it.
func Parse(transaction, ofMeta, ofKey uint64) (s Sums, valid bool) {
	return Sums{Keys: uint32(ofKey), Rest: uint32(ofMeta)}, ofMeta != 0 && uint32(ofMeta>>32) == uint32(transaction)
}

// Read is Parse for a read transaction.
func Read(tx *bolt.Tx) (s Sums, valid bool) {
	sequence := func(name []byte) uint64 {
		if b := tx.Bucket(name); b != nil {
			return b.Sequence()
		}
		return 0
	}
	return Parse(uint64(tx.ID()), sequence(schema.Meta.Name()), sequence(schema.Key.Name()))
}

// Write seals a transaction, and is durable with it. A file without the two buckets gets no seal.
func (s Sums) Write(tx *bolt.Tx) (err error) {
	meta, keys := tx.Bucket(schema.Meta.Name()), tx.Bucket(schema.Key.Name())
	if meta == nil || keys == nil {
		return nil
	}
	if keys.Sequence() != uint64(s.Keys) { // or its root page would be written for nothing
		err = keys.SetSequence(uint64(s.Keys))
	}
	return errors.Join(err, meta.SetSequence(uint64(tx.ID())<<32|uint64(s.Rest)))
}
