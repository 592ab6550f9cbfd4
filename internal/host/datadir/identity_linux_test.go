package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
)

func mount(t *testing.T, source, dir, kind string, flags uintptr) {
	need.Test(t, need.Root())
	must.Succeed(t, os.MkdirAll(dir, 0o700))
	must.Succeed(t, syscall.Mount(source, dir, kind, flags, ""))
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }) // if it is still mounted
}

func mountDisk(t *testing.T, dir string) { mount(t, "none", dir, "tmpfs", 0) }

// sandbox does what systemd does for StateDirectory= and ReadWritePaths=.
func sandbox(t *testing.T, dir string) { mount(t, dir, dir, "", syscall.MS_BIND) }

func TestHeld(t *testing.T) {
	type step func(t *testing.T, dir string)
	var (
		nothing step = func(*testing.T, string) {}
		create  step = func(t *testing.T, dir string) { must.Succeed(t, os.MkdirAll(dir, 0o700)) }
		remove  step = func(t *testing.T, dir string) { must.Succeed(t, os.Remove(dir)) }
		move    step = func(t *testing.T, dir string) { must.Succeed(t, os.Rename(dir, dir+".old")) }
		link    step = func(t *testing.T, dir string) { must.Succeed(t, os.Symlink(t.TempDir(), dir)) }
		bind    step = func(t *testing.T, dir string) { mount(t, t.TempDir(), dir, "", syscall.MS_BIND) }
		above   step = func(t *testing.T, dir string) { mountDisk(t, filepath.Dir(dir)) }
		unmount step = func(t *testing.T, dir string) { must.Succeed(t, syscall.Unmount(dir, syscall.MNT_DETACH)) }
	)
	for name, c := range map[string]struct {
		before    step
		after     []step
		want      error
		remounted bool
	}{
		"untouched":                     {create, nil, nil, false},
		"created later":                 {nothing, []step{create}, nil, false},
		"bound onto itself":             {create, []step{sandbox}, nil, false},
		"removed and created again":     {create, []step{remove, create}, fs.ErrNotExist, false},
		"moved and created again":       {create, []step{move, create}, ErrDisplaced, false},
		"a link that is changed":        {link, []step{remove, link}, ErrDisplaced, false},
		"a disk":                        {create, []step{mountDisk}, ErrHidden, true},
		"a disk in a sandbox":           {sandbox, []step{mountDisk}, ErrHidden, true},
		"a disk behind a link":          {link, []step{mountDisk}, ErrHidden, true},
		"a disk on the parent":          {create, []step{above}, ErrHidden, true},
		"a disk on a new mount point":   {nothing, []step{mountDisk}, ErrHidden, true},
		"a directory of the same disk":  {create, []step{bind}, ErrHidden, true},
		"a disk that is unmounted":      {mountDisk, []step{unmount}, ErrDisplaced, true},
		"a disk that has come and gone": {create, []step{mountDisk, unmount}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			c.before(t, dir)
			held := Hold(dir)
			defer held.Close()
			for _, change := range c.after {
				change(t, dir)
			}
			err := held.Check()
			if !errors.Is(err, c.want) || errors.Is(err, ErrHidden) != (c.want == ErrHidden) {
				t.Errorf("Check: %v, want %v", err, c.want)
			}
			if got := held.Remounted(); got != c.remounted {
				t.Errorf("Remounted: %v", got)
			}
		})
	}
}

func TestMountOfIgnoresASandbox(t *testing.T) {
	disk, err := filepath.EvalSymlinks(t.TempDir())
	must.Succeed(t, err)
	mountDisk(t, disk)
	sandbox(t, disk+"/log")
	if got := MountOf(disk + "/log/missing"); got != disk {
		t.Errorf("got %s, want %s", got, disk)
	}
}
