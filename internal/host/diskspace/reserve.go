package diskspace

import (
	"io"
	"math/rand/v2"
	"os"
	"syscall"

	"pando/internal/host/fsys"
	"pando/internal/host/syscalls"
)

// Reserve is room that its owner frees when a write finds the disk full. It is a file without a
// name, so no copy of the directory shares its blocks, and it ends with the process. The zero value
// keeps nothing. One goroutine at a time may use it.
type Reserve struct {
	file fsys.File
	size int64
}

// Keep puts so many bytes aside, unless it has some already. A crash may leave an empty file of
// that name.
func (r *Reserve) Keep(fs fsys.FS, name string, size int64) (err error) {
	if r.file != nil {
		return nil
	}
	f, err := fs.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	r.file, r.size = f, size
	if err = fs.Remove(name); err == nil {
		err = occupy(f, size)
	}
	if err != nil {
		r.Release()
	}
	return err
}

// Release gives the room back to the disk, and reports whether it had any.
func (r *Reserve) Release() bool {
	if r.file == nil {
		return false
	}
	_ = r.file.Truncate(0) // some file systems free a closed file only later
	r.file.Close()
	*r = Reserve{}
	return true
}

// occupy gives an empty file blocks. Where fallocate gives none, it writes bytes that cannot be
// compressed or deduplicated, and syncs them.
func occupy(f fsys.File, size int64) error {
	if err := allocate(f, 0, size); fsys.NoRoom(err) || err == nil && occupied(f) >= size {
		return err
	}
	var seed [32]byte
	for i := range seed {
		seed[i] = byte(rand.Uint32())
	}
	noise := io.LimitReader(rand.NewChaCha8(seed), size)
	if _, err := io.CopyBuffer(io.NewOffsetWriter(f, 0), noise, make([]byte, min(size, 1<<20))); err != nil {
		return err
	}
	return f.Sync()
}

// Preallocate lengthens an empty file to size bytes of zeros without writing them, and reports whether
// the file got its blocks. The file is durable only after a sync.
func Preallocate(f fsys.File, size int64) bool {
	return allocate(f, 0, size) == nil && occupied(f) >= size
}

// descriptor is a file of the real file system.
type descriptor interface{ Fd() uintptr }

// allocate asks for the blocks of a part of a file. Only occupied tells whether it got them.
func allocate(f fsys.File, offset, length int64) error {
	d, ok := f.(descriptor)
	if !ok {
		return syscall.EOPNOTSUPP
	}
	return syscalls.Allocate(d.Fd(), offset, length)
}

// occupied is how many bytes of the disk a file has, or 0 if that is unknown.
func occupied(f fsys.File) int64 {
	if info, err := f.Stat(); err == nil {
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			return st.Blocks * 512 // whatever the file system's blocks are
		}
	}
	return 0
}
