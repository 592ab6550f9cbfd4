package boltfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// ErrBusy means that commits have spoiled every attempt.
var ErrBusy = errors.New("it changes faster than it can be copied")

// readAttempts bounds how many commits in a row may spoil a piece.
const readAttempts = 200

// BetweenCommits calls read until no transaction has committed during the call. A transaction writes
// only to pages that the last committed one does not use, and commits by changing one of the two meta
// pages. So read has seen one state if those have not changed; otherwise it may have seen anything.
func BetweenCommits(file io.ReaderAt, read func(*Tree) error) error {
	pageSize := PageSize(file)
	for range readAttempts {
		before, err := readMetas(file, pageSize)
		if err != nil {
			return err
		}
		failure := readState(file, before, read)
		if after, err := readMetas(file, pageSize); err != nil {
			return err
		} else if after == before {
			return failure
		}
	}
	return ErrBusy
}

func readMetas(file io.ReaderAt, pageSize int64) (metas [2]meta, err error) {
	for i := range metas {
		if _, err := file.ReadAt(metas[i][:], int64(i)*pageSize+headerSize); err != nil {
			return metas, err
		}
	}
	return metas, nil
}

func readState(file io.ReaderAt, metas [2]meta, read func(*Tree) error) (err error) {
	defer catchDamage(&err)
	var newest *meta
	for _, m := range metas {
		if m.valid() && (newest == nil || m.transaction() > newest.transaction()) {
			newest = &m
		}
	}
	if newest == nil {
		return errors.New("both meta pages are damaged")
	}
	return read(&Tree{file, newest.pageSize(), newest.pages(), newest.root(), newest.transaction()})
}

// Tree is one committed state of a file. What its methods return is in memory of its own.
type Tree struct {
	file     io.ReaderAt
	pageSize int64
	pages    uint64 // how many there are
	root     []byte // the bucket of buckets

	Transaction uint64 // that has committed it
}

// Sequence returns the sequence number of a bucket, 0 for nil.
func Sequence(bucket []byte) uint64 {
	if bucket == nil {
		return 0
	}
	return native.Uint64(bucket[8:])
}

// Buckets returns them by name. etcd has none within another.
func (t *Tree) Buckets() (map[string][]byte, error) {
	all := map[string][]byte{}
	return all, t.Scan(t.root, nil, func(name, bucket []byte) bool {
		all[string(name)] = bucket
		return true
	})
}

// Scan visits the keys of a bucket that are greater than after, in order, while visit returns true.
func (t *Tree) Scan(bucket, after []byte, visit func(key, value []byte) bool) (err error) {
	if bucket == nil {
		return nil
	}
	root, p := openBucket(bucket)
	if root != 0 {
		p, err = t.page(root)
	}
	if err == nil {
		_, err = t.descend(p, after, visit, 0)
	}
	return err
}

func (t *Tree) descend(p page, after []byte, visit func(key, value []byte) bool, depth int) (more bool, err error) {
	if !p.belongsAt(depth) {
		return false, errors.New("a page does not belong in the tree")
	}
	more = true
	for i := 0; i < p.count() && more && err == nil; i++ {
		e := p.element(i)
		if p.kind() == leafPage {
			more = bytes.Compare(e.key, after) <= 0 || visit(e.key, e.value)
			continue
		}
		if i+1 < p.count() && bytes.Compare(p.element(i+1).key, after) <= 0 {
			continue // all keys of this child are before the first of the next one
		}
		var child page
		if child, err = t.page(e.child); err == nil {
			more, err = t.descend(child, after, visit, depth+1)
		}
	}
	return more, err
}

// page reads a page with those that continue it.
func (t *Tree) page(id uint64) (page, error) {
	p := make(page, t.pageSize)
	if _, err := t.file.ReadAt(p, int64(id)*t.pageSize); err != nil {
		return nil, err
	}
	if p.id() != id || id >= t.pages || id+p.further() >= t.pages {
		return nil, fmt.Errorf("page %d is damaged", id)
	}
	if p.further() == 0 {
		return p, nil
	}
	p = make(page, int64(1+p.further())*t.pageSize)
	_, err := t.file.ReadAt(p, int64(id)*t.pageSize)
	return p, err
}
