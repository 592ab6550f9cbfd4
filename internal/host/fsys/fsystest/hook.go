package fsystest

import (
	"io"
	"io/fs"
	"os"
	"sync"

	"pando/internal/host/fsys"
)

// Hook wraps a file system: before each call the function is told of it, and what it returns is returned instead of making
// the call, unless it is nil. It runs in the goroutine of the caller, which it may hold up, and many run at a time. Calls
// have no Seq, and reads of a file are not told of. Faulty follows what is durable, holds calls up for one another and
// keeps every file in memory; Hook is for whole servers.
func Hook(under fsys.FS, before func(Call) error) fsys.FS {
	return &hooked{under: under, calls: noLock{}, ask: func(c Call) Fault {
		if c.Kind == Read {
			return Fault{}
		}
		return Fault{Err: before(c)}
	}}
}

// hooked is the file system of a Hook and of a Faulty. It asks about each call before it makes the call.
type hooked struct {
	under fsys.FS
	ask   func(Call) Fault
	calls sync.Locker // held during each call
	disk  *disk       // follows what is durable; nil for a Hook
}

// noLock lets many calls run at a time.
type noLock struct{}

func (noLock) Lock()   {}
func (noLock) Unlock() {}

// do makes a call unless it is to fail, and then has what is durable follow it.
func (h *hooked) do(kind Kind, name string, call func() error, follow func()) error {
	h.calls.Lock()
	defer h.calls.Unlock()
	fault := h.ask(Call{Kind: kind, Name: name})
	if fault.Err != nil {
		return &fs.PathError{Op: string(kind), Path: name, Err: fault.Err}
	}
	if fault.Lie {
		return nil
	}
	err := call()
	if err == nil && follow != nil && h.disk != nil {
		follow()
	}
	return err
}

// MkdirAll is FS.MkdirAll. A directory is durable at once.
func (h *hooked) MkdirAll(dir string, perm fs.FileMode) error {
	return h.do(MkdirAll, dir, func() error { return h.under.MkdirAll(dir, perm) }, nil)
}

// Rename is FS.Rename.
func (h *hooked) Rename(from, to string) error {
	return h.do(Rename, to, func() error { return h.under.Rename(from, to) }, func() { h.disk.rename(from, to) })
}

// Remove is FS.Remove.
func (h *hooked) Remove(name string) error {
	return h.do(Remove, name, func() error { return h.under.Remove(name) }, func() { h.disk.remove(name) })
}

// RemoveAll is FS.RemoveAll. It is durable at once.
func (h *hooked) RemoveAll(name string) error {
	return h.do(RemoveAll, name, func() error { return h.under.RemoveAll(name) }, func() { h.disk.removeAll(name) })
}

// ReadDir is FS.ReadDir.
func (h *hooked) ReadDir(dir string) (entries []fs.DirEntry, err error) {
	err = h.do(ReadDir, dir, func() error { entries, err = h.under.ReadDir(dir); return err }, nil)
	return entries, err
}

// Stat is FS.Stat.
func (h *hooked) Stat(name string) (info fs.FileInfo, err error) {
	err = h.do(Stat, name, func() error { info, err = h.under.Stat(name); return err }, nil)
	return info, err
}

// SyncDir is FS.SyncDir.
func (h *hooked) SyncDir(dir string) error {
	return h.do(SyncDir, dir, func() error { return h.under.SyncDir(dir) }, func() { h.disk.syncDir(dir) })
}

// OpenFile is FS.OpenFile.
func (h *hooked) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	f := &hookedFile{fs: h, add: flag&os.O_APPEND != 0}
	err := h.do(OpenFile, name, func() (err error) {
		f.File, err = h.under.OpenFile(name, flag, perm)
		return err
	}, func() { f.content = h.disk.open(name, flag) })
	if err != nil {
		return nil, err
	}
	return f, nil
}

// hookedFile is an open file of a hooked file system.
type hookedFile struct {
	fsys.File
	fs      *hooked
	content *content // nil unless fs has a disk
	add     bool     // writes go to the end
}

func (f *hookedFile) Read(b []byte) (n int, err error) {
	err = f.fs.do(Read, f.Name(), func() error { n, err = f.File.Read(b); return err }, nil)
	return n, err
}

func (f *hookedFile) ReadAt(b []byte, off int64) (n int, err error) {
	err = f.fs.do(Read, f.Name(), func() error { n, err = f.File.ReadAt(b, off); return err }, nil)
	return n, err
}

func (f *hookedFile) Write(b []byte) (int, error) {
	whence := io.SeekCurrent
	if f.add {
		whence = io.SeekEnd
	}
	off, err := f.File.Seek(0, whence)
	if err != nil {
		return 0, err
	}
	return f.write(b, off, f.File.Write)
}

func (f *hookedFile) WriteAt(b []byte, off int64) (int, error) {
	return f.write(b, off, func(b []byte) (int, error) { return f.File.WriteAt(b, off) })
}

// write writes all of b, or what is left of it by a fault.
func (f *hookedFile) write(b []byte, off int64, write func([]byte) (int, error)) (int, error) {
	f.fs.calls.Lock()
	defer f.fs.calls.Unlock()
	info, err := f.File.Stat()
	if err != nil {
		return 0, err
	}
	fault := f.fs.ask(Call{Kind: Write, Name: f.Name(), Size: len(b), At: off, Grows: off+int64(len(b)) > info.Size()})
	if fault.Err != nil {
		b = b[:min(fault.Short, len(b))]
	}
	n, err := write(b)
	if f.content != nil {
		f.content.write(b[:n], off)
	}
	if fault.Err != nil {
		err = &fs.PathError{Op: string(Write), Path: f.Name(), Err: fault.Err}
	}
	return n, err
}

func (f *hookedFile) Truncate(size int64) error {
	return f.fs.do(Truncate, f.Name(), func() error { return f.File.Truncate(size) }, func() { f.content.truncate(size) })
}

func (f *hookedFile) Sync() error {
	return f.fs.do(Sync, f.Name(), func() error { return f.File.Sync() }, f.content.sync)
}

func (f *hookedFile) Datasync() error {
	return f.fs.do(Datasync, f.Name(), func() error { return f.File.Datasync() }, f.content.sync)
}

func (f *hookedFile) Lock() error {
	return f.fs.do(Lock, f.Name(), f.File.Lock, nil)
}
