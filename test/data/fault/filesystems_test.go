//go:build long

package fault

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// fileSystems are those whose full disks differ: btrfs copies what is overwritten, XFS does so where a copy shares the
// blocks. Each has the way to make one, and how small it can be, in MiB.
var fileSystems = map[string]struct {
	make []string
	size int64
}{
	"ext4":  {[]string{"mkfs.ext4", "-q", "-F"}, 64},
	"xfs":   {[]string{"mkfs.xfs", "-q", "-f"}, 310},
	"btrfs": {[]string{"mkfs.btrfs", "-q", "-f"}, 200},
}

// image gives the test a file system of a kind, in a file. Without the means it skips the test.
func image(t *testing.T, kind string, mebibytes int64) (dir string) {
	t.Helper()
	mkfs := fileSystems[kind].make
	need.Test(t, need.Root(), need.Program(mkfs[0]))
	file, dir := filepath.Join(t.TempDir(), kind), t.TempDir()
	create(t, file, nil)
	if err := os.Truncate(file, mebibytes<<20); err != nil {
		t.Fatal(err)
	}
	must.Run(t, mkfs[0], append(mkfs[1:len(mkfs):len(mkfs)], file)...)
	if out, err := exec.Command("mount", "-t", kind, "-o", "loop", file, dir).CombinedOutput(); err != nil {
		need.Test(t, need.Lack(fmt.Sprintf("needs loop devices and a kernel with %s: %s", kind, out)))
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// ballast fills a disk to its last block.
func ballast(t *testing.T, dir string) (remove func()) {
	t.Helper()
	b := filepath.Join(dir, "ballast")
	if err := os.MkdirAll(b, 0o700); err != nil {
		t.Fatal(err)
	}
	n := 0
	for range 3 { // what was removed before may be free only later
		for size := int64(64 << 20); size >= 4<<10; {
			n++
			f, err := os.Create(filepath.Join(b, fmt.Sprint(n)))
			if err == nil {
				err = errors.Join(syscall.Fallocate(int(f.Fd()), 0, 0, size), f.Close())
			}
			if errors.Is(err, syscall.ENOSPC) {
				size /= 2
			} else if err != nil {
				t.Fatal(err)
			}
		}
		settle(t, dir)
	}
	return func() {
		t.Helper()
		if err := os.RemoveAll(b); err != nil {
			t.Fatal(err)
		}
		settle(t, dir)
	}
}

// settle makes everything on a file system durable.
func settle(t *testing.T, dir string) {
	t.Helper()
	d, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := unix.Syncfs(int(d.Fd())); err != nil {
		t.Fatal(err)
	}
}

// A disk is full to the last block, whatever the file system needs blocks for: writes are refused, reads go on, it gets
// well by itself, and a restart serves. So it is when the log was copied, and when it is the copy that is used.
func TestFullDiskOfEveryKind(t *testing.T) {
	for kind := range fileSystems {
		for _, log := range []string{"alone", "copied", "is a copy"} {
			if kind == "ext4" && log != "alone" {
				continue // it shares nothing
			}
			t.Run(kind+"/"+log, func(t *testing.T) {
				t.Parallel()
				fullToTheLastBlock(t, image(t, kind, fileSystems[kind].size), log)
			})
		}
	}
}

func fullToTheLastBlock(t *testing.T, disk, log string) {
	o := server.Options{Dir: filepath.Join(disk, "data"), Args: quick}
	s, c := server.Start(t, o), content{}
	index := c.put(t, s, "/full/0", "before")
	for round := range 2 {
		if log != "alone" {
			if log == "is a copy" {
				s.Kill()
			}
			must.Run(t, "cp", "-a", s.Dir, filepath.Join(disk, fmt.Sprint("copy", round)))
			if log == "is a copy" {
				o.Dir = filepath.Join(disk, fmt.Sprint("copy", round))
				s = server.Start(t, o)
			}
		}
		awaitNextSegment(t, s.Dir)
		// A write of the member's own would free its reserve, and the ballast would take that, too.
		s.Signal(syscall.SIGSTOP)
		room := ballast(t, disk)
		s.Signal(syscall.SIGCONT)
		index = max(index, c.untilRefused(t, s))
		checkFull(t, s, c, index)
		s.Kill()
		s = server.Launch(t, o)
		server.AwaitReady(t, s)
		c.served(t, s, index)
		room()
		awaitWrites(t, s, c)
	}
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
}

// awaitNextSegment waits until a member has put aside the room that a full disk finds it with: the reserve, and then
// the next segment of the log, of the size of the current one.
func awaitNextSegment(t *testing.T, dir string) {
	t.Helper()
	server.Until(t, "the next segment of the log is there", func() bool {
		next, err := filepath.Glob(filepath.Join(dir, "member/wal/[01].tmp"))
		if err != nil || len(next) == 0 {
			return false
		}
		segments, err := filepath.Glob(filepath.Join(dir, "member/wal/*.wal"))
		if err != nil || len(segments) == 0 {
			return false
		}
		return size(next[0]) == size(segments[len(segments)-1])
	})
}

// size is that of a file in bytes, -1 if there is none.
func size(file string) int64 {
	about, err := os.Stat(file)
	if err != nil {
		return -1
	}
	return about.Size()
}

// untilRefused writes values of all sizes until one is refused, and returns the index of the last that was taken.
func (c content) untilRefused(t *testing.T, s *server.Server) (index uint64) {
	t.Helper()
	for i := range 300 {
		key, value := fmt.Sprintf("/full/%d", i), strings.Repeat("s", 100<<(i%14))
		switch a := server.Do(t, s.Endpoint, http.MethodPut, keys.Path(key), "value", value); {
		case a.OK():
			c[key], index = value, a.Node.ModifiedIndex
		case a.Status == http.StatusServiceUnavailable:
			return index
		default:
			t.Fatalf("PUT %s: %s\n%s", key, a, s.Log())
		}
	}
	t.Fatal("more than 20 MB went onto a full disk")
	return 0
}
