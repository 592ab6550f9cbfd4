// Package founding tells a cluster from another one that was founded with the same flags, and so
// has the same IDs. Each founding has a random mark.
//
// The leader makes a mark only when every member that has ever started answers that it has none.
// The mark travels in a SYNC, which takes no v2 index and which etcd and earlier releases ignore.
// A member that has missed that entry takes its leader's mark. Each member keeps the mark in a file
// that no snapshot or backup contains, so a restore drops it and --force-new-cluster keeps it.
package founding

import (
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"go.uber.org/zap"

	"pando/fsys"
	"pando/internal/host/datadir"
	"pando/internal/host/durable"
)

// Mark is a member's copy of the mark. It never changes once it is set. Any goroutine may call its
// methods.
type Mark struct {
	file  durable.StateFile
	log   *zap.Logger
	value atomic.Value // a string
	mu    sync.Mutex   // held while the file is written
}

// Load reads the mark of a data directory. A damaged file counts as none: a wrong mark would shut
// the member out of its cluster.
func Load(disk fsys.FS, dataDir string, log *zap.Logger) *Mark {
	file := durable.StateFile{Disk: disk, Path: datadir.InMember(dataDir, datadir.Founding)}
	m := &Mark{file: file, log: log}
	m.value.Store(m.stored())
	return m
}

// encode returns the content of the file: the mark and its checksum.
func encode(mark string) string {
	return fmt.Sprintf("%s %08x\n", mark, crc32.ChecksumIEEE([]byte(mark)))
}

func (m *Mark) stored() string {
	text := m.file.Text()
	if mark, _, _ := strings.Cut(text, " "); text == encode(mark) {
		return mark
	}
	return ""
}

// String returns the mark, or "" if the member has none yet.
func (m *Mark) String() string { return m.value.Load().(string) }

// Drop durably forgets the mark. It comes before a new log is made.
func (m *Mark) Drop() error {
	m.value.Store("")
	return m.file.Remove()
}

// take sets the mark unless there is one.
func (m *Mark) take(mark string) {
	const alphabet, maxLength = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567", 64
	if mark == "" || len(mark) > maxLength || strings.Trim(mark, alphabet) != "" || !m.value.CompareAndSwap("", mark) {
		return
	}
	if err := m.save(); err != nil {
		m.log.Warn("cannot store the mark of the cluster's founding, will retry", zap.Error(err))
	}
}

// save makes the mark durable, unless it is already.
func (m *Mark) save() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stored() == m.String() {
		return nil
	}
	return m.file.Write(encode(m.String()))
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
