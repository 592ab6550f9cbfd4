package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"pando/internal/host/syscalls"
)

// Held is a directory that is held open, which shows whether its path still leads to it. A list of
// mount points does not: in a systemd sandbox the directory is one before and after its disk comes.
type Held struct {
	*os.File
	path   string // as the caller gave it
	place  string // where the file was when it was opened
	device uint64
}

// Hold opens a directory or, if that is missing, its nearest parent. Close has to follow.
func Hold(path string) *Held {
	existing, device := nearest(path)
	file, _ := os.OpenFile(existing, syscalls.OpenPath, 0)
	return &Held{file, path, syscalls.PathOf(file), device}
}

// Check returns nil while the directory is in its place. Otherwise the error is ErrHidden, another
// ErrDisplaced after a move or an unmount, or fs.ErrNotExist after a removal.
func (h *Held) Check() error {
	held, err := h.Stat()
	isAt := func(path string) bool {
		named, _ := os.Stat(path)
		return os.SameFile(named, held)
	}
	_, device := nearest(h.path) // a mount point may have been created below the parent
	if err == nil && device == h.device && isAt(h.Name()) {
		return nil
	}
	switch now := syscalls.PathOf(h.File); {
	case err != nil || held.Sys().(*syscall.Stat_t).Nlink == 0 || strings.HasSuffix(now, " (deleted)"):
		return fs.ErrNotExist
	case now != "" && now == h.place && (device != h.device || !isAt(now)):
		return fmt.Errorf("%s is %w", h.path, ErrHidden)
	default:
		return moved(h.path, cmp.Or(now, "another place"))
	}
}

// Remounted reports whether a disk has come or gone at the path.
func (h *Held) Remounted() bool {
	_, device := nearest(h.path)
	return device != h.device || errors.Is(h.Check(), ErrHidden)
}

// nearest returns the longest part of a path that exists, and its device.
func nearest(path string) (existing string, device uint64) {
	if info, err := os.Stat(path); err == nil {
		return path, uint64(info.Sys().(*syscall.Stat_t).Dev)
	}
	if parent := filepath.Dir(path); parent != path {
		return nearest(parent)
	}
	return path, 0
}

// MountOf returns where the disk of a directory is mounted. Unlike a device number, that stays true
// after a reboot. A bind mount within one file system, as systemd makes for a unit, is no other disk.
func MountOf(dir string) string {
	dir, _ = filepath.Abs(dir)
	dir, device := nearest(dir)
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	if parent, above := nearest(filepath.Dir(dir)); parent != dir && above == device {
		return MountOf(parent)
	}
	return dir
}
