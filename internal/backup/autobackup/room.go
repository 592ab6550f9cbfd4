package autobackup

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/diskspace"
)

const (
	// logFile is the least room that is of any use to the log.
	logFile = 8 << 20
	// lookEvery is how often the free room is looked at between rounds.
	lookEvery = 2 * time.Second
)

// reserve is how many bytes backups leave free on the member's disk. The next snapshot, or a
// defragmentation, needs about as much as a backup.
func (s *Schedule) reserve() int64 { return diskspace.LeftByBackups + s.size }

// free is the room on the backups' disk, if the member's data or log is on the same one.
func (s *Schedule) free() (bytes int64, shared bool) {
	o := &s.options
	if !diskspace.SameDisk(o.Dir, o.DataDir) && !diskspace.SameDisk(o.Dir, o.WALDir) {
		return 0, false
	}
	bytes, err := s.freeIn(o.Dir)
	return bytes, err == nil
}

// roomForNext is how many bytes have to be free before a series gets another file. That file may
// borrow from the reserve until it is verified, if removing the earlier ones then gives it back.
func (s *Schedule) roomForNext(in series) int64 {
	files, _ := in.files() // without them, nothing is borrowed
	owed := s.size
	for _, f := range files {
		owed -= f.size
	}
	return s.reserve() + max(owed, 0)
}

// checkRoom returns an error if the member's disk has less than so many bytes free.
func (s *Schedule) checkRoom(bytes int64) error {
	if free, shared := s.free(); shared && free < bytes {
		return fmt.Errorf("the disk has %d MiB free, and %d are kept for the log: "+
			"make room, or name another disk with --backup-dir", free>>20, s.reserve()>>20)
	}
	return nil
}

// giveWay removes old backups while the member's disk lacks the reserve and so many more bytes. The
// newest whole one of each series stays, and all stay if they are too small to help.
func (s *Schedule) giveWay(more int64) {
	wanted := s.reserve() + more
	free, shared := s.free()
	if !shared || free >= wanted {
		return
	}
	var old []file
	var held int64
	for _, differs := range []bool{true, false} {
		files, _ := s.series(differs).files() // the next round reports the error
		files = slices.DeleteFunc(files, func(f file) bool { return f.name == s.damaged })
		for _, f := range files[:max(len(files)-1, 0)] {
			old, held = append(old, f), held+f.size
		}
	}
	if held < logFile {
		return
	}
	for _, f := range old {
		if free >= wanted {
			return
		}
		if s.series(false).remove(f.name) == nil {
			free += f.size // some file systems show it only later
			s.log.Warn("removed an old backup to leave room for the log: name another disk with --backup-dir",
				zap.String("file", filepath.Join(s.options.Dir, f.name)))
		}
	}
}
