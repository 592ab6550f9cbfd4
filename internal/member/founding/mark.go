// Package founding tells a cluster from another one that was founded with the same flags, and so
// has the same IDs. Each founding has a random mark.
//
// The leader makes a mark only when every member that has ever started answers that it has none.
// The mark travels in a SYNC, which takes no v2 index and which etcd and earlier releases ignore.
// A member that has missed that entry takes its leader's mark. Each member keeps the mark in a file
// that no snapshot or backup contains, so a restore drops it and --force-new-cluster keeps it.
//
// The same file says whether the data directory is blank: it began empty, and has never caught up.
// It also says whether a member that has founded its cluster alone has yet to serve keys.
package founding

import (
	"context"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
)

// Mark is a member's copy of the mark. It never changes once it is set. Any goroutine may call its
// methods.
type Mark struct {
	file     durable.StateFile
	log      *zap.Logger
	value    atomic.Value // a string
	blank    atomic.Bool
	unserved atomic.Bool // the file has unservedLine
	unsaved  atomic.Bool // the last write of the file has failed
	mu       sync.Mutex  // held while the file is written

	foundedAlone time.Time // zero unless FoundedAlone; it is set before the member runs
}

// Load reads the mark of a data directory. A damaged file counts as none: a wrong mark would shut
// the member out of its cluster.
func Load(disk fsys.FS, dataDir string, log *zap.Logger) *Mark {
	file := durable.StateFile{Disk: disk, Path: datadir.InMember(dataDir, datadir.Founding)}
	m := &Mark{file: file, log: log}
	text, blank := strings.CutSuffix(file.Text(), blankLine)
	text, unserved := strings.CutSuffix(text, unservedLine)
	m.setFoundedAlone(unserved)
	m.value.Store(decode(text))
	m.blank.Store(blank)
	return m
}

// blankLine ends the file while the directory is blank. Releases before 1.5.0 take such a file for
// damaged and replace it, so the line cannot outlast a catch-up under those releases.
const blankLine = "never caught up\n"

// unservedLine precedes blankLine until a lone founder first serves keys. Releases before 1.7.0 take
// the mark before that line for damaged, and replace the file.
const unservedLine = "never served\n"

// encode returns the mark's line in the file: the mark and its checksum. Without a mark there is no line.
func encode(mark string) string {
	if mark == "" {
		return ""
	}
	return fmt.Sprintf("%s %08x\n", mark, crc32.ChecksumIEEE([]byte(mark)))
}

func decode(text string) string {
	if mark, _, _ := strings.Cut(text, " "); text == encode(mark) {
		return mark
	}
	return ""
}

// String returns the mark, or "" if the member has none yet.
func (m *Mark) String() string { return m.value.Load().(string) }

// Blank reports whether the data directory began empty, and has never caught up with its cluster.
func (m *Mark) Blank() bool { return m.blank.Load() }

// Reset durably forgets the mark, and makes the directory blank. It comes before a new log is made.
// alone says that the log founds a cluster of one member, which is then on probation.
func (m *Mark) Reset(alone bool) error {
	m.setFoundedAlone(alone)
	m.value.Store("")
	m.blank.Store(true)
	if err := durable.MakeDir(m.file.Disk, filepath.Dir(m.file.Path)); err != nil {
		return err
	}
	return m.save()
}

// Adopt durably takes the mark of the directory that this one continues.
func (m *Mark) Adopt(old *Mark) error {
	m.value.Store(old.String())
	return m.save()
}

// SetBlank changes whether the directory is blank. The change is durable when SetBlank returns,
// unless the disk fails. Tend then retries.
func (m *Mark) SetBlank(blank bool) {
	if m.blank.Swap(blank) != blank {
		m.saveOrWarn()
	}
}

// Tend is a duty of housekeeping: it retries a failed write of the file. The start does not wait for that.
func (m *Mark) Tend(context.Context) (done bool) {
	if m.unsaved.Load() {
		_ = m.save() // the first failure is in the log
	}
	return true
}

// take sets the mark unless there is one.
func (m *Mark) take(mark string) {
	const alphabet, maxLength = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567", 64
	if mark == "" || len(mark) > maxLength || strings.Trim(mark, alphabet) != "" || !m.value.CompareAndSwap("", mark) {
		return
	}
	m.saveOrWarn()
}

func (m *Mark) saveOrWarn() {
	if err := m.save(); err != nil {
		m.log.Warn("cannot store the mark of the cluster's founding, will retry", zap.Error(err))
	}
}

// save brings the file up to date, durably.
func (m *Mark) save() (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	text := encode(m.String())
	if m.unserved.Load() {
		text += unservedLine
	}
	if m.Blank() {
		text += blankLine
	}
	switch {
	case text == "":
		err = m.file.Remove()
	case text != m.file.Text():
		err = m.file.Write(text)
	}
	m.unsaved.Store(err != nil)
	return err
}

// entryPath names the term in which the leader has asked the members. The entry counts only if it
// was logged in that term: a later leader may have made a mark of its own.
func entryPath(term uint64) string { return "/0/founding/" + strconv.FormatUint(term, 10) }

// Applied takes the mark from a committed SYNC, if that has one.
func (m *Mark) Applied(term uint64, path, value string) {
	if path == entryPath(term) {
		m.take(strings.Clone(value))
	}
}
