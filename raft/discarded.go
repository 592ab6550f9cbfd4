package raft

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
)

// maxDiscardedFiles is how many files of replaced entries are kept.
const maxDiscardedFiles = 8

// discarded saves the entries that a leader replaces. A follower learns of a commit after the client
// does. If the old leader's disk is then rolled back, an acknowledged write looks exactly like one
// that this leader sent and never stored. Raft has to replace the latter, so the member cannot refuse.
type discarded struct {
	ledIn   uint64     // the last term in which this process has led: it knows all commits of that one
	saved   logEnd     // the last entry that was saved
	writing sync.Mutex // held by whoever writes a file
}

// save is called before the stored entries from an index on are replaced.
func (d *discarded) save(v *view, from uint64) {
	end := v.storage.end()
	if from > end.index || d.saved == end {
		return
	}
	d.saved = end
	entries, _ := v.storage.Entries(from, end.index+1, math.MaxUint64) // an error means that there are none
	entries = slices.DeleteFunc(slices.Clone(entries), func(e *raftpb.Entry) bool {
		return len(e.GetData()) == 0 || e.GetTerm() == d.ledIn
	})
	if len(entries) == 0 {
		return
	}
	file := datadir.InMember(v.cfg.DataDir, datadir.DiscardedPrefix) + fmt.Sprintf("%016x-%016x", end.term, end.index)
	v.log.Warn("the leader replaces entries that were not committed here. No acknowledged write is lost, unless a disk was rolled back",
		zap.Int("entries", len(entries)), zap.String("copy", file))
	write := func() {
		d.writing.Lock()
		defer d.writing.Unlock()
		if err := errors.Join(writeEntries(v.cfg.FS, file, entries), pruneDiscarded(v.cfg.FS, filepath.Dir(file))); err != nil {
			v.log.Warn("cannot save the replaced entries: the log files have them until they are purged", zap.Error(err))
		}
	}
	v.fired("saved entries")
	v.node.aside(write, nil)
}

// writeEntries writes a line for each entry. The file is durable when it returns nil.
func writeEntries(disk fsys.FS, file string, entries []*raftpb.Entry) error {
	return durable.Replace(disk, file, file+datadir.StagingSuffix, 0o600, func(f fsys.File) error {
		w := bufio.NewWriter(f)
		for _, e := range entries {
			fmt.Fprintf(w, "%d %d %q\n", e.GetIndex(), e.GetTerm(), e.GetData()) // Flush has the error
		}
		return w.Flush()
	})
}

func pruneDiscarded(disk fsys.FS, dir string) error {
	files, err := disk.ReadDir(dir)
	files = slices.DeleteFunc(files, func(f fs.DirEntry) bool { return !strings.HasPrefix(f.Name(), datadir.DiscardedPrefix) })
	for _, f := range files[:max(0, len(files)-maxDiscardedFiles)] {
		err = errors.Join(err, disk.Remove(filepath.Join(dir, f.Name())))
	}
	return err
}
