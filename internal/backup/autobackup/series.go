package autobackup

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"pando/internal/backup"
	"pando/internal/host/datadir"
)

// record is what the data directory knows about its backups. Without it, a new series begins.
type record struct {
	// DataDir is where the record was made. A copy of the directory must not go on with the series.
	DataDir     string `json:"dataDir"`
	Series      string `json:"series"`
	Newest      string `json:"newest"`      // name of the last file that was written
	Fingerprint uint64 `json:"fingerprint"` // of the data in it

	established bool // the series is on disk
}

const seriesBytes = 6

// recordFile is beside the log and the snapshots, so that it is lost when they are.
func recordFile(dataDir string) string {
	dir := datadir.InMember(dataDir)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // etcd 2.0's layout
		dir = dataDir
	}
	return filepath.Join(dir, datadir.BackupSeries)
}

// loadRecord returns the stored record, or that of a new series.
func loadRecord(dataDir string) record {
	var r record
	text, err := os.ReadFile(recordFile(dataDir))
	if err == nil && json.Unmarshal(text, &r) == nil && r.DataDir == dataDir {
		if id, err := hex.DecodeString(r.Series); err == nil && len(id) == seriesBytes {
			r.established = true
			return r
		}
	}
	id := make([]byte, seriesBytes)
	rand.Read(id)
	return record{DataDir: dataDir, Series: hex.EncodeToString(id)}
}

// establish comes before a series gets its first file, which a crash would otherwise leave for ever.
func (r *record) establish(dataDir string) error {
	if r.established {
		return nil
	}
	return r.save(dataDir)
}

// save replaces the stored record in one step. It is durable when save returns nil.
func (r *record) save(dataDir string) error {
	err := backup.WriteDurably(recordFile(dataDir), func(w io.Writer) error {
		return json.NewEncoder(w).Encode(r)
	})
	r.established = r.established || err == nil
	return err
}

// series is the backups that rotate together.
type series struct{ dir, id string }

func (s *Schedule) series(differs bool) series {
	if differs {
		return series{s.options.Dir, s.record.Series + "-differs"}
	}
	return series{s.options.Dir, s.record.Series}
}

// file is a backup of a series.
type file struct {
	name    string
	number  uint64
	size    int64
	written time.Time
}

// pattern matches the names that nextName makes. A backup that somebody has renamed is left alone.
func (s series) pattern() string { return `pando-\d{8}T\d{6}Z-[\w.-]*-` + s.id + `-(\d+)\.snap` }

// files lists the series, oldest first.
func (s series) files() ([]file, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, err
	}
	ours := regexp.MustCompile("^" + s.pattern() + "$")
	var files []file
	for _, e := range entries {
		match := ours.FindStringSubmatch(e.Name())
		if match == nil || !e.Type().IsRegular() {
			continue
		}
		number, badNumber := strconv.ParseUint(match[1], 10, 63)
		if info, err := e.Info(); err == nil && badNumber == nil {
			files = append(files, file{e.Name(), number, info.Size(), info.ModTime()})
		}
	}
	slices.SortFunc(files, func(a, b file) int { return cmp.Compare(a.number, b.number) })
	return files, nil
}

// maxName is how many bytes of a member's name go into a file's.
const maxName = 64

// nextName is the name of the next file.
func (s series) nextName(member string, now time.Time) (string, error) {
	files, err := s.files()
	number := uint64(1)
	if len(files) > 0 {
		number += files[len(files)-1].number
	}
	return fmt.Sprintf("pando-%s-%s-%s-%06d.snap", now.UTC().Format("20060102T150405Z"), inFileName(member), s.id, number), err
}

func inFileName(member string) string {
	return fmt.Sprintf("%.*s", maxName, regexp.MustCompile(`[^\w.-]`).ReplaceAllString(member, "_"))
}

// Newest returns the paths of the newest backups in dir, of any series: that of the member, and that
// of all others. Each is "" if there is none.
func Newest(dir, member string) (own, other string) {
	entries, _ := os.ReadDir(dir) // by name, and so by time; the first backup reports an error
	scheduled := regexp.MustCompile(`^pando-\d{8}T\d{6}Z-(.*)-([0-9a-f]{12})(-differs)?-\d+\.snap$`)
	member, series := inFileName(member), "" // a series goes on when its member is renamed
	for _, e := range entries {
		switch match := scheduled.FindStringSubmatch(e.Name()); {
		case match == nil:
		case match[1] == member, match[2] == series:
			own, series = filepath.Join(dir, e.Name()), match[2]
		default:
			other = filepath.Join(dir, e.Name())
		}
	}
	return own, other
}

// removeOld removes all but the newest files; none if keep is 0. Removals are not synced: a file
// that comes back is removed again.
func (s series) removeOld(keep int) error {
	files, err := s.files()
	if keep == 0 || len(files) <= keep {
		return err
	}
	for _, f := range files[:len(files)-keep] {
		err = errors.Join(err, s.remove(f.name))
	}
	return err
}

func (s series) remove(name string) error {
	if err := os.Remove(filepath.Join(s.dir, name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// removeUnfinished removes what backup.WriteDurably has left when a process was killed.
func (s series) removeUnfinished() {
	unfinished := regexp.MustCompile(`^\.` + s.pattern() + `-\d+\.part$`)
	entries, _ := os.ReadDir(s.dir) // what is left now is removed before the next backup
	for _, e := range entries {
		if unfinished.MatchString(e.Name()) {
			_ = s.remove(e.Name())
		}
	}
}
