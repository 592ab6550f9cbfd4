package repair

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pando/config"
	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/internal/network/peer"
)

// TestCrashWhileFilesMove ends the process at each call of the file system in turn. The next one
// finishes, and no file is lost, not even one of an earlier repair.
func TestCrashWhileFilesMove(t *testing.T) {
	for layout, logs := range map[string]string{"usual": "data/member/wal", "--wal-dir": "logs", "mounted": "data/member/wal"} {
		const segment = "/0000000000000000-0000000000000000.wal"
		moves := map[string]string{
			logs + segment:                logs + "/member.damaged" + segment,
			"data/member/snap/db":         "data/member.damaged/snap/db",
			"data/member/backups.json":    "data/member/backups.json",
			"data/member/forced":          "data/member/forced",
			"data/member.damaged/snap/db": "data/member.damaged.before-1/snap/db",
			"logs/of-others":              "logs/of-others",
		}
		if layout == "usual" {
			moves[logs+segment] = "data/member.damaged/wal" + segment
		}
		for calls, crashed := 0, true; crashed; calls++ {
			t.Chdir(t.TempDir())
			for name := range moves {
				must(t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(name), 0o600)))
			}
			cfg, disk, left := &config.Config{DataDir: "data", WALDir: logs}, mounts{fsys.OS, layout == "mounted"}, calls
			dying := fsystest.Hook(disk, func(fsystest.Call) error {
				if left--; left < 0 {
					return syscall.EIO
				}
				return nil
			})
			_ = OpenJournal(dying, cfg).Accept(&peer.Place{New: 1}, Log)
			crashed = left < 0
			next := OpenJournal(disk, cfg)
			if must(t, next.Resume()); next.Notes().Place == nil {
				must(t, next.Accept(&peer.Place{New: 2}, Log))
			}
			for from, to := range moves {
				first, _ := os.ReadFile(to)
				second, _ := os.ReadFile(strings.Replace(to, "before-1", "before-2", 1))
				if string(first) != from && string(second) != from {
					t.Fatalf("%s, after %d calls: %s is not at %s", layout, calls, from, to)
				}
			}
			must(t, next.dropEarlier())
			if kept, _ := filepath.Glob("data/member.damaged*"); len(kept) != 1 || !next.DamagedAgain(syscall.EIO) {
				t.Fatalf("%s, after %d calls: %v, %+v", layout, calls, kept, next.Notes())
			}
		}
	}
}

// mounts may have member/wal on a disk of its own.
type mounts struct {
	fsys.FS
	apart bool
}

func (m mounts) Rename(from, to string) error {
	if m.apart && strings.Contains(from, "member/wal/") != strings.Contains(to, "member/wal/") {
		return syscall.EXDEV
	}
	return m.FS.Rename(from, to)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
