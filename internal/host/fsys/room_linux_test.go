package fsys

import (
	"math"
	"testing"

	"golang.org/x/sys/unix"

	"pando/test/harness/need"
)

func TestFreeOf(t *testing.T) {
	need.Test(t, need.Linux())
	for name, c := range map[string]struct {
		fs   unix.Statfs_t
		want int64
	}{
		"ext4":             {unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 9, Bavail: 2}, 8192},
		"full":             {unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 9}, 0},
		"virtiofs":         {unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 9, Bavail: 2}, 8192},
		"no fragment size": {unix.Statfs_t{Bsize: 512, Blocks: 9, Bavail: 2}, 1024},
		"ramfs":            {unix.Statfs_t{Bsize: 4096, Frsize: 4096}, unlimited},
		"an object store":  {unix.Statfs_t{Frsize: 4096, Blocks: math.MaxUint64, Bavail: math.MaxUint64}, unlimited},
	} {
		if got := freeOf(&c.fs); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
