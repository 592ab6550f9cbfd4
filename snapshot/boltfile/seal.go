package boltfile

import (
	"bytes"
	"errors"
	"hash/crc32"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// This file keeps checksums of all records in a v3 database. bbolt has none for its data.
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

// Seal has the two checksums.
type Seal struct{ Keys, Rest uint32 }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// SealOf returns the share of one record, or of the bucket itself if key is nil.
func SealOf(bucket, key, value []byte) Seal {
	crc := crc32.Update(crc32.Update(uint32(len(key)), castagnoli, key), castagnoli, value)
	if key != nil && bytes.Equal(bucket, schema.Key.Name()) {
		return Seal{Keys: spread(crc)}
	}
	return Seal{Rest: spread(crc32.Update(crc, castagnoli, bucket))}
}

// spread maps CRCs one to one. The same flip in two records changes the same bits of both CRCs,
// which would cancel out in a sum too often.
func spread(crc uint32) uint32 {
	crc *= 0x9e3779b1
	return crc ^ crc>>15
}

// Plus adds a share.
func (s Seal) Plus(o Seal) Seal { return Seal{s.Keys + o.Keys, s.Rest + o.Rest} }

// Minus takes a share away.
func (s Seal) Minus(o Seal) Seal { return Seal{s.Keys - o.Keys, s.Rest - o.Rest} }

// ComputeSeal reads all records.
func ComputeSeal(tx *bolt.Tx) (s Seal) {
	_ = tx.ForEach(func(name []byte, b *bolt.Bucket) error { // it fails only if this does
		s = s.Plus(SealOf(name, nil, nil))
		return b.ForEach(func(key, value []byte) error {
			s = s.Plus(SealOf(name, key, value))
			return nil
		})
	})
	return s
}

// ParseSeal returns the seal in the two sequence numbers, and whether that transaction has written it.
func ParseSeal(transaction, ofMeta, ofKey uint64) (s Seal, valid bool) {
	return Seal{Keys: uint32(ofKey), Rest: uint32(ofMeta)}, ofMeta != 0 && uint32(ofMeta>>32) == uint32(transaction)
}

// ReadSeal is ParseSeal for a read transaction.
func ReadSeal(tx *bolt.Tx) (s Seal, valid bool) {
	sequence := func(name []byte) uint64 {
		if b := tx.Bucket(name); b != nil {
			return b.Sequence()
		}
		return 0
	}
	return ParseSeal(uint64(tx.ID()), sequence(schema.Meta.Name()), sequence(schema.Key.Name()))
}

// Write seals a transaction, and is durable with it. A file without the two buckets gets no seal.
func (s Seal) Write(tx *bolt.Tx) (err error) {
	meta, keys := tx.Bucket(schema.Meta.Name()), tx.Bucket(schema.Key.Name())
	if meta == nil || keys == nil {
		return nil
	}
	if keys.Sequence() != uint64(s.Keys) { // or its root page would be written for nothing
		err = keys.SetSequence(uint64(s.Keys))
	}
	return errors.Join(err, meta.SetSequence(uint64(tx.ID())<<32|uint64(s.Rest)))
}
