package fsys

import (
	"errors"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"pando/test/harness/must"
)

// The imitated disks take these three calls for durable. Linux refuses fsync and fdatasync on a pipe
// and in /proc with EINVAL, so that error shows that the call was made and that its error arrives.
// The weaker sync_file_range and fadvise give another result there.
func TestSyncsReachTheKernel(t *testing.T) {
	name := filepath.Join(t.TempDir(), "pipe")
	must.Succeed(t, unix.Mkfifo(name, 0o600))
	pipe := openFile(t, name)
	for call, err := range map[string]error{
		"Sync": pipe.Sync(), "Datasync": pipe.Datasync(), "SyncDir": OS.SyncDir("/proc"),
	} {
		if !errors.Is(err, unix.EINVAL) {
			t.Errorf("%s returns %v, not the kernel's EINVAL", call, err)
		}
	}
}
