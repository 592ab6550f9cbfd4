package store

import (
	"bytes"
	"fmt"
	"io"
)

// Entry is a node of a snapshot, as Scan tells of it.
type Entry struct {
	Path  string // in the store: "/1/a" is the key /a
	Dir   bool
	Bytes int // of the value
}

// Scan reads a state as Prepare does, without keeping it: visit is called for every node, each directory behind what is in
// it. It returns the etcd index. An error names the byte and what is wrong there.
func Scan(r io.Reader, visit func(Entry)) (index uint64, err error) {
	d := newDecoder(r)
	version := uint64(0)
	for d.open('{'); d.field(); {
		switch string(d.token) {
		case "Root":
			d.scan("", visit)
		case "CurrentIndex":
			index = d.uint()
		case "CurrentVersion":
			version = d.uint()
		default:
			d.skip()
		}
	}
	d.end()
	if d.err == nil && !knownVersion(version) {
		d.fail("CurrentVersion is %d, want %d", version, storeVersion)
	}
	if d.err != nil {
		return 0, fmt.Errorf("store snapshot: %w", d.err)
	}
	return index, nil
}

func (d *decoder) scan(path string, visit func(Entry)) {
	e := Entry{Path: path}
	for d.open('{'); d.field(); {
		switch string(d.token) {
		case "Value":
			d.packedText()
			e.Bytes = len(d.token) + 2*bytes.Count(d.token, []byte{mark})
		case "PandoValue":
			d.exactValue(0)
			e.Bytes = len(d.texts)
		case "Children":
			if d.null() {
				break
			}
			e.Dir = true
			for d.open('{'); d.field(); {
				d.checkName(d.token)
				d.scan(path+"/"+string(d.token), visit)
			}
		default:
			d.skip()
		}
	}
	if d.err == nil {
		visit(e)
	}
}
