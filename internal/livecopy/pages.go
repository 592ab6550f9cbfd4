package livecopy

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

// The layout of bbolt's pages, with sizes in bytes. An offset counts from its element.
//
//	header          ID 8, kind 2, elements 2, further pages 4
//	meta            magic 4, version 4, page size 4, flags 4, root bucket 16, free list 8, pages 8,
//	                transaction 8, FNV-1a of all that 8
//	branch element  offset of the key 4, its size 4, child page 8
//	leaf element    flags 4, offset of the key 4, its size 4, size of the value 4
//	bucket          root page 8, sequence 8; if the root is 0, a leaf page follows
const (
	headerSize, metaSize, elementSize, bucketSize = 16, 64, 16, 16
	branchPage, leafPage                          = 1, 2
	maxDepth                                      = 64
)

var native = binary.NativeEndian

// readAttempts bounds how many commits in a row may spoil a piece.
const readAttempts = 200

// betweenCommits calls read until no transaction has committed during the call. A transaction writes
// only to pages that the last committed one does not use, and commits by changing one of the two meta
// pages. So read has seen one state if those have not changed; otherwise it may have seen anything.
func betweenCommits(file io.ReaderAt, read func(*tree) error) error {
	for range readAttempts {
		before, err := readMetas(file)
		if err != nil {
			return err
		}
		failure := readState(file, before, read)
		if after, err := readMetas(file); err != nil {
			return err
		} else if after == before {
			return failure
		}
	}
	return ErrBusy
}

func readMetas(file io.ReaderAt) (metas [2][metaSize]byte, err error) {
	for i := range metas {
		if _, err := file.ReadAt(metas[i][:], int64(i*os.Getpagesize()+headerSize)); err != nil {
			return metas, err
		}
	}
	return metas, nil
}

func readState(file io.ReaderAt, metas [2][metaSize]byte, read func(*tree) error) (err error) {
	defer func() {
		if outside := recover(); outside != nil { // an offset that leaves its page
			err = fmt.Errorf("a page is damaged: %v", outside)
		}
	}()
	var newest []byte
	for _, meta := range metas {
		sum := fnv.New64a()
		sum.Write(meta[:56])
		if sum.Sum64() == native.Uint64(meta[56:]) && (newest == nil || native.Uint64(meta[48:]) > native.Uint64(newest[48:])) {
			newest = meta[:]
		}
	}
	if newest == nil {
		return errors.New("both meta pages are damaged")
	}
	return read(&tree{file, int64(native.Uint32(newest[8:])), native.Uint64(newest[40:]), newest[16:32]})
}

// tree is one committed state of a file. What its methods return is in memory of its own.
type tree struct {
	file     io.ReaderAt
	pageSize int64
	pages    uint64 // how many there are
	root     []byte // the bucket of buckets
}

// buckets returns them by name. etcd has none within another.
func (t *tree) buckets() (map[string][]byte, error) {
	all := map[string][]byte{}
	return all, t.scan(t.root, nil, func(name, bucket []byte) bool {
		all[string(name)] = bucket
		return true
	})
}

// scan visits the keys of a bucket that are greater than after, in order, while visit returns true.
func (t *tree) scan(bucket, after []byte, visit func(key, value []byte) bool) error {
	if bucket == nil {
		return nil
	}
	page, err := bucket[bucketSize:], error(nil)
	if root := native.Uint64(bucket); root != 0 {
		page, err = t.page(root)
	}
	if err == nil {
		_, err = t.descend(page, after, visit, 0)
	}
	return err
}

func (t *tree) descend(page, after []byte, visit func(key, value []byte) bool, depth int) (more bool, err error) {
	kind, count := native.Uint16(page[8:]), int(native.Uint16(page[10:]))
	if kind != leafPage && kind != branchPage || depth > maxDepth {
		return false, errors.New("a page does not belong in the tree")
	}
	more = true
	for i := 0; i < count && more && err == nil; i++ {
		e := page[headerSize+i*elementSize:]
		if kind == leafPage {
			content, keySize := e[native.Uint32(e[4:]):], native.Uint32(e[8:])
			if key := content[:keySize]; bytes.Compare(key, after) > 0 {
				more = visit(key, content[keySize:][:native.Uint32(e[12:])])
			}
			continue
		}
		if next := e[elementSize:]; i+1 < count && bytes.Compare(next[native.Uint32(next):][:native.Uint32(next[4:])], after) <= 0 {
			continue // all keys of this child are before the first of the next one
		}
		var child []byte
		if child, err = t.page(native.Uint64(e[8:])); err == nil {
			more, err = t.descend(child, after, visit, depth+1)
		}
	}
	return more, err
}

// page reads a page with those that continue it.
func (t *tree) page(id uint64) ([]byte, error) {
	page := make([]byte, t.pageSize)
	if _, err := t.file.ReadAt(page, int64(id)*t.pageSize); err != nil {
		return nil, err
	}
	further := uint64(native.Uint32(page[12:]))
	if native.Uint64(page) != id || id >= t.pages || id+further >= t.pages {
		return nil, fmt.Errorf("page %d is damaged", id)
	}
	if further == 0 {
		return page, nil
	}
	page = make([]byte, int64(1+further)*t.pageSize)
	_, err := t.file.ReadAt(page, int64(id)*t.pageSize)
	return page, err
}
