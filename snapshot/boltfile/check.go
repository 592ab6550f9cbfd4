package boltfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
)

// Visit gets each record, from the last to the first, and each bucket with a nil key.
type Visit func(bucket, key, value []byte) error

// CheckPages verifies that the pages below a root page form a sorted tree of buckets, with none inside
// another. data is the used part of a file. It returns, by page ID, which pages are in the tree.
func CheckPages(data []byte, pageSize int, root uint64, visit Visit) (used []bool, err error) {
	defer catchDamage(&err)
	p := pageTree{data: data, pageSize: uint64(pageSize), used: make([]bool, len(data)/pageSize), visit: visit}
	return p.used, p.check(root, nil, nil, 0)
}

// CheckFreeList verifies the list of free pages that a transaction has stored, if it has. bbolt
// would overwrite any page that is on it. used is from Check, and nobody writes to the file.
func CheckFreeList(data []byte, used []bool, transaction uint64) (err error) {
	defer catchDamage(&err)
	p := pageTree{data: data, pageSize: uint64(len(data) / len(used)), used: used}
	m := (*meta)(data[headerSize:])
	if !m.valid() || m.transaction() != transaction {
		m = (*meta)(data[p.pageSize+headerSize:])
	}
	if m.freeList() == noFreeList {
		return nil
	}
	list, err := p.claim(m.freeList())
	if err != nil || list.kind() != freeListPage {
		return errors.New("the list of free pages is missing")
	}
	count, ids := uint64(list.count()), list[headerSize:]
	if count == math.MaxUint16 {
		count, ids = native.Uint64(ids), ids[8:]
	}
	for i := range count {
		id := native.Uint64(ids[8*i:])
		if id < 2 || used[id] {
			return fmt.Errorf("page %d is both free and in use", id)
		}
		used[id] = true
	}
	return nil
}

type pageTree struct {
	data     []byte
	pageSize uint64
	used     []bool // by page ID
	visit    Visit
	bucket   []byte // that is being checked; nil in the bucket of buckets
}

// claim returns a page with those that continue it. Each belongs to one place in the tree.
func (p *pageTree) claim(id uint64) (page, error) {
	if id >= uint64(len(p.used)) || page(p.data[id*p.pageSize:]).id() != id {
		return nil, fmt.Errorf("page %d is missing", id)
	}
	end := id + 1 + page(p.data[id*p.pageSize:]).further()
	for i := id; i < end; i++ {
		if i >= uint64(len(p.used)) || p.used[i] {
			return nil, fmt.Errorf("page %d overlaps another, or the end of the file", id)
		}
		p.used[i] = true
	}
	return p.data[id*p.pageSize : end*p.pageSize : end*p.pageSize], nil
}

// check verifies a subtree whose keys lie in [low, high); a high of nil is no bound.
func (p *pageTree) check(id uint64, low, high []byte, depth int) error {
	page, err := p.claim(id)
	if err != nil {
		return err
	}
	return p.checkPage(id, page, low, high, depth)
}

// checkPage verifies the page with that ID, or one that is embedded in it.
func (p *pageTree) checkPage(id uint64, page page, low, high []byte, depth int) (err error) {
	if !page.belongsAt(depth) {
		return fmt.Errorf("page %d does not belong in the tree", id)
	}
	for i := page.count() - 1; i >= 0 && err == nil; i-- {
		e := page.element(i)
		switch {
		case bytes.Compare(e.key, low) < 0 || high != nil && bytes.Compare(e.key, high) >= 0:
			err = fmt.Errorf("the keys of page %d are out of order", id)
		case len(e.key) == 0 || i == 0 && low != nil && !bytes.Equal(e.key, low):
			err = fmt.Errorf("a key of page %d is empty, or its parent knows it by another", id)
		case page.kind() == branchPage:
			err = p.check(e.child, e.key, high, depth+1)
		case e.isBucket != (p.bucket == nil):
			err = fmt.Errorf("page %d mixes buckets and records", id)
		case e.isBucket:
			p.bucket = e.key
			err = cmp.Or(p.checkBucket(id, e.value, depth+1), p.visit(e.key, nil, nil))
			p.bucket = nil
		default:
			err = p.visit(p.bucket, e.key, e.value)
		}
		high = e.key
	}
	return err
}

// checkBucket verifies the bucket that a value in page id describes. bbolt follows the offsets of an
// embedded page without a check, also on the Go heap, where no fault stops it.
func (p *pageTree) checkBucket(id uint64, value []byte, depth int) error {
	root, embedded := openBucket(value)
	switch {
	case root != 0:
		return p.check(root, nil, nil, depth)
	case len(embedded) < headerSize || embedded.kind() != leafPage || embedded.id() != 0:
		return fmt.Errorf("a bucket in page %d is neither a leaf nor has a root page", id)
	}
	return p.checkPage(id, embedded, nil, nil, depth)
}
