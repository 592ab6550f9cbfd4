package v3

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// The layout of bbolt's pages, with sizes in bytes.
//
//	header          ID 8, kind 2, elements 2, further pages 4
//	branch element  offset of the key 4, its size 4, child page 8
//	leaf element    flags 4, offset of the key 4, its size 4, size of the value 4
//	bucket          root page 8, sequence 8; if the root is 0, a leaf page follows
//
// An offset counts from its element.
const (
	pageHeader, pageElement = 16, 16
	bucketHeader            = 16
	branchPage, leafPage    = 1, 2
	bucketFlag              = 1
	maxPageDepth            = 100
)

// checkPages verifies that the pages of a file form a sorted tree. bbolt checks that when it opens
// a file for writing, but panics on a goroutine of its own, where nobody can recover. The caller uses
// withDamage, which reports an offset that leaves its page.
func checkPages(file string, tx *bolt.Tx) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	data, err := unix.Mmap(int(f.Fd()), 0, int(tx.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return fmt.Errorf("%s cannot be mapped: %w", file, err)
	}
	defer unix.Munmap(data)
	size := tx.DB().Info().PageSize
	p := pageTree{data: data, pageSize: uint64(size), used: make([]bool, len(data)/size)}
	if err := p.check(uint64(tx.Cursor().Bucket().Root()), nil, nil, 0); err != nil {
		return damaged(file, err)
	}
	return nil
}

type pageTree struct {
	data     []byte
	pageSize uint64
	used     []bool // by page ID
}

// claim returns a page with those that continue it. Each belongs to one place in the tree.
func (p *pageTree) claim(id uint64) ([]byte, error) {
	if id >= uint64(len(p.used)) || binary.NativeEndian.Uint64(p.data[id*p.pageSize:]) != id {
		return nil, fmt.Errorf("page %d is missing", id)
	}
	end := id + 1 + uint64(binary.NativeEndian.Uint32(p.data[id*p.pageSize+12:]))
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
func (p *pageTree) checkPage(id uint64, page, low, high []byte, depth int) (err error) {
	kind, count := kindOf(page), int(binary.NativeEndian.Uint16(page[10:]))
	if kind != leafPage && (kind != branchPage || count == 0) || depth > maxPageDepth {
		return fmt.Errorf("page %d does not belong in the tree", id)
	}
	for i := count - 1; i >= 0 && err == nil; i-- {
		e := readElement(page[pageHeader+i*pageElement:], kind)
		switch {
		case bytes.Compare(e.key, low) < 0 || high != nil && bytes.Compare(e.key, high) >= 0:
			err = fmt.Errorf("the keys of page %d are out of order", id)
		case kind == branchPage:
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
	root, embedded := binary.NativeEndian.Uint64(value), value[bucketHeader:]
	switch {
	case root != 0:
		return p.check(root, nil, nil, depth)
	case len(embedded) < pageHeader || kindOf(embedded) != leafPage:
		return fmt.Errorf("a bucket in page %d is neither a leaf nor has a root page", id)
	}
	return p.checkPage(id, embedded, nil, nil, depth)
}

func kindOf(page []byte) uint16 { return binary.NativeEndian.Uint16(page[8:]) }

// element is a key with its child page in a branch, or with its value in a leaf.
type element struct {
	key, value []byte
	child      uint64
	isBucket   bool
}

// readElement returns the element that e begins with.
func readElement(e []byte, kind uint16) element {
	word := func(i int) uint32 { return binary.NativeEndian.Uint32(e[4*i:]) }
	if kind == branchPage {
		return element{key: e[word(0):][:word(1)], child: binary.NativeEndian.Uint64(e[8:])}
	}
	content := e[word(1):]
	return element{
		key:      content[:word(2)],
		value:    content[word(2):][:word(3):word(3)],
		isBucket: word(0)&bucketFlag != 0,
	}
}
