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
//
// An offset counts from its element. The value of a bucket begins with its root page, 0 if it has none.
const (
	pageHeader, pageElement = 16, 16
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
	kind, count := binary.NativeEndian.Uint16(page[8:]), int(binary.NativeEndian.Uint16(page[10:]))
	if kind != leafPage && (kind != branchPage || count == 0) || depth > maxPageDepth {
		return fmt.Errorf("page %d does not belong in the tree", id)
	}
	for i := count - 1; i >= 0 && err == nil; i-- {
		key, child := readElement(page[pageHeader+i*pageElement:], kind)
		switch {
		case bytes.Compare(key, low) < 0 || high != nil && bytes.Compare(key, high) >= 0:
			err = fmt.Errorf("the keys of page %d are out of order", id)
		case kind == branchPage:
			err = p.check(child, key, high, depth+1)
		case child != 0:
			err = p.check(child, nil, nil, depth+1)
		}
		high = key
	}
	return err
}

// readElement returns the key of the element that e begins with, and the page that it leads to, if any.
func readElement(e []byte, kind uint16) (key []byte, child uint64) {
	word := func(i int) uint32 { return binary.NativeEndian.Uint32(e[4*i:]) }
	if kind == branchPage {
		return e[word(0):][:word(1)], binary.NativeEndian.Uint64(e[8:])
	}
	content := e[word(1):]
	key, value := content[:word(2)], content[word(2):][:word(3)]
	if word(0)&bucketFlag != 0 {
		child = binary.NativeEndian.Uint64(value)
	}
	return key, child
}
