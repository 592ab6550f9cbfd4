package boltpage

import (
	"bytes"
	"fmt"
)

// Check verifies that the pages below a root page form a sorted tree. data is the used part of a file.
func Check(data []byte, pageSize int, root uint64) (err error) {
	defer catchDamage(&err)
	p := pageTree{data: data, pageSize: uint64(pageSize), used: make([]bool, len(data)/pageSize)}
	return p.check(root, nil, nil, 0)
}

type pageTree struct {
	data     []byte
	pageSize uint64
	used     []bool // by page ID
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
		case page.kind() == branchPage:
			err = p.check(e.child, e.key, high, depth+1)
		case e.isBucket:
			err = p.checkBucket(id, e.value, depth+1)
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
	case len(embedded) < headerSize || embedded.kind() != leafPage:
		return fmt.Errorf("a bucket in page %d is neither a leaf nor has a root page", id)
	}
	return p.checkPage(id, embedded, nil, nil, depth)
}
