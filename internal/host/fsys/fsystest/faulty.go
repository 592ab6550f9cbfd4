package fsystest

import (
	"fmt"
	"path/filepath"
	"sync"

	"pando/internal/host/fsys"
)

// Kind is what a call does.
type Kind string

// The kinds, by the method that is called. Read stands for ReadAt too, Write for WriteAt.
const (
	MkdirAll  Kind = "mkdir"
	OpenFile  Kind = "open"
	Rename    Kind = "rename"
	Remove    Kind = "remove"
	RemoveAll Kind = "removeall"
	ReadDir   Kind = "readdir"
	Stat      Kind = "stat"
	SyncDir   Kind = "syncdir"
	Read      Kind = "read"
	Write     Kind = "write"
	Truncate  Kind = "truncate"
	Sync      Kind = "sync"
	Datasync  Kind = "datasync"
	Lock      Kind = "lock"
)

// Call labels one call of a method.
type Call struct {
	Seq   int // 1 for the first call of this Faulty
	Kind  Kind
	Name  string // the path; the new one of a rename
	Size  int    // bytes to read or write
	At    int64  // of a write: where it begins
	Grows bool   // of a write: the file becomes longer, so that a full disk has no room for it
}

func (c Call) String() string { return fmt.Sprintf("call %d: %s %s", c.Seq, c.Kind, c.Name) }

// Torn returns how many bytes, n at most, are there of a write that was torn: no sector of a disk has a part of it.
func (c Call) Torn(n int) int {
	if n >= c.Size {
		return c.Size
	}
	return int(max(0, (c.At+int64(n))/Sector*Sector-c.At))
}

// Fault is what happens to a call instead. The zero Fault lets it through.
type Fault struct {
	Err   error // what the call returns: syscall.EIO, syscall.ENOSPC, …
	Short int   // with Err, of a write: so many bytes are written all the same
	Lie   bool  // of a sync: it returns nil and does nothing
}

// Faulty wraps a file system. A function of the test sees every call before it is made and may let it fail, and Crash
// makes a copy of the directory as a power cut might leave it.
//
// What a power cut leaves: everything that was synced; of the changes of names since the last SyncDir those up to some
// moment; of the bytes written to a file since its last sync any subset of sectors, whole ones; the length that the file
// had at any of these writes. Only what was written through this Faulty counts: whatever was there before is durable.
type Faulty struct {
	injector
	hooked
}

// NewFaulty wraps under. Only what is below root is followed for Crash.
func NewFaulty(under fsys.FS, root string) (*Faulty, error) {
	d, err := loadDisk(under, filepath.Clean(root))
	f := new(Faulty)
	f.hooked = hooked{under: under, ask: f.call, calls: &f.mu, disk: d}
	return f, err
}

// injector numbers the calls of a Faulty or a Memory, and asks the test which of them fail.
type injector struct {
	mu    sync.Mutex // also guards the file system
	seq   int
	fault func(Call) Fault
}

// OnCall sets the function that decides about each call, nil for none. It runs in the goroutine of the caller, one call
// at a time, and must not use this file system.
func (f *injector) OnCall(fault func(Call) Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = fault
}

// Calls returns how many calls were made.
func (f *Faulty) Calls() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.seq
}

// call counts a call and asks about it.
func (f *injector) call(c Call) Fault {
	f.seq++
	if f.fault == nil {
		return Fault{}
	}
	c.Seq = f.seq
	return f.fault(c)
}
