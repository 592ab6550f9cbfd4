// Package boltfile checks, copies and seals the v3 database, snap/db. It reads the file's pages where
// bbolt cannot be asked: in a file that may be damaged, and in a file that another process has locked.
// No other package knows their layout, which is, with sizes in bytes:
//
//	header          ID 8, kind 2, elements 2, further pages 4
//	meta            magic 4, version 4, page size 4, flags 4, root bucket 16, free list 8, pages 8,
//	                transaction 8, FNV-1a of all that 8
//	branch element  offset of the key 4, its size 4, child page 8
//	leaf element    flags 4, offset of the key 4, its size 4, size of the value 4
//	bucket          root page 8, sequence 8; if the root is 0, a leaf page follows
//	free list       page 8, for each element; if there are 65,535 or more, their number 8 comes first
//
// An offset counts from its element.
//
// # Files
//
//	page.go      the layout
//	check.go     finding damage at which bbolt would end the process
//	cycle.go     finding pages that point to each other, quickly
//	live.go      reading beside a process that commits
//	livecopy.go  copying the database of a server that is running
//	seal.go      checksums of all records
package boltfile

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"math"
	"os"
)

const (
	headerSize, metaSize, elementSize, bucketSize = 16, 64, 16, 16
	branchPage, leafPage                          = 1, 2
	freeListPage, noFreeList                      = 0x10, math.MaxUint64
	bucketFlag                                    = 1
	maxDepth                                      = 100
	minPageSize, maxPageSize                      = 1 << 10, 16 << 20
)

var native = binary.NativeEndian

// meta is the content of one of the first two pages.
type meta [metaSize]byte

func (m *meta) pageSize() int64     { return int64(native.Uint32(m[8:])) }
func (m *meta) root() []byte        { return m[16:32] }
func (m *meta) freeList() uint64    { return native.Uint64(m[32:]) }
func (m *meta) pages() uint64       { return native.Uint64(m[40:]) }
func (m *meta) transaction() uint64 { return native.Uint64(m[48:]) }

func (m *meta) valid() bool {
	sum := fnv.New64a()
	sum.Write(m[:56])
	return sum.Sum64() == native.Uint64(m[56:]) && m.pageSize() >= minPageSize && m.pageSize() <= maxPageSize
}

// PageSize is the size of a file's pages, which is that of the machine that made it. If both meta pages
// are damaged, it is that of this machine.
func PageSize(file io.ReaderAt) int64 {
	for at := int64(0); at <= maxPageSize; at = max(2*at, minPageSize) {
		var m meta
		if _, err := file.ReadAt(m[:], at+headerSize); err == nil && m.valid() {
			return m.pageSize()
		}
	}
	return int64(os.Getpagesize())
}

// page is a page with those that continue it. Its methods panic at an offset that leaves it.
type page []byte

func (p page) id() uint64      { return native.Uint64(p) }
func (p page) kind() uint16    { return native.Uint16(p[8:]) }
func (p page) count() int      { return int(native.Uint16(p[10:])) }
func (p page) further() uint64 { return uint64(native.Uint32(p[12:])) }

// belongsAt reports whether a tree may have such a page at a depth.
func (p page) belongsAt(depth int) bool {
	return depth <= maxDepth && (p.kind() == leafPage || p.kind() == branchPage && p.count() > 0)
}

// element is a key with its child page in a branch, or with its value in a leaf.
type element struct {
	key, value []byte
	child      uint64
	isBucket   bool
}

func (p page) element(i int) element {
	e := p[headerSize+i*elementSize:]
	word := func(i int) uint32 { return native.Uint32(e[4*i:]) }
	if p.kind() == branchPage {
		return element{key: e[word(0):][:word(1)], child: native.Uint64(e[8:])}
	}
	content := e[word(1):]
	return element{
		key:      content[:word(2)],
		value:    content[word(2):][:word(3):word(3)],
		isBucket: word(0)&bucketFlag != 0,
	}
}

// openBucket returns the root page of a bucket, or 0 and the page that is embedded in it.
func openBucket(value []byte) (root uint64, embedded page) {
	return native.Uint64(value), value[bucketSize:]
}

// catchDamage is deferred, and turns the panic of a page's method into an error.
func catchDamage(err *error) {
	if outside := recover(); outside != nil {
		*err = fmt.Errorf("a page is damaged: %v", outside)
	}
}
