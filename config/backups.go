package config

import (
	"flag"
	"path/filepath"
	"time"

	"pando/internal/host/datadir"
)

// DefaultBackupDir is where a self-managed member keeps its backups, below the data directory.
const DefaultBackupDir = datadir.Backups

// Backups says where and when a member backs itself up.
type Backups struct {
	Dir   string        // a full path; "" if it does not
	Every time.Duration // 0 if it does not
	Keep  int           // files; 0: all
}

// backupFlags are the flags for Backups, as given.
type backupFlags struct {
	dir   string
	every goTime
	keep  uint
}

func (f *flags) backupFlags(s *flag.FlagSet) {
	b := &f.backups
	b.every = goTime(time.Hour.Milliseconds())
	s.StringVar(&b.dir, "backup-dir", "", "`Directory` that this member writes backups to, best on another disk. Default: none; with --init and --join, backups in the data directory.")
	s.Var(&b.every, "backup-every", "`Time` between two backups. None is written while nothing changes. 0: no backups.")
	s.UintVar(&b.keep, "backup-keep", 24, "Backup `files` of this member that are kept. 0: all.")
}

// scheduleBackups comes after directories.
func (f *flags) scheduleBackups(c *Config) error {
	b := Backups{Every: f.backups.every.duration(), Keep: int(min(f.backups.keep, noLimit))}
	switch {
	case b.Every == 0:
		return nil
	case f.backups.dir != "":
		b.Dir = fullPath(f.backups.dir)
	case c.SelfManaged():
		b.Dir = filepath.Join(c.DataDir, DefaultBackupDir)
	default:
		for _, name := range []string{"backup-every", "backup-keep"} {
			if f.given(name) {
				f.warn("no backups are written: %s needs --backup-dir", f.from[name])
			}
		}
		return nil
	}
	if b.Dir == c.DataDir || b.Dir == c.WALDir || within(datadir.InMember(c.DataDir), b.Dir) {
		return contradiction("--backup-dir %s has the member's own files: give backups a directory of their own", b.Dir)
	}
	if c.ProxyMode { // which a directory with a member's data overrules
		f.warn("a proxy has no data, and writes no backups")
	}
	f.info("backups go to %s, every %s while the data changes", b.Dir, b.Every)
	if within(c.DataDir, b.Dir) {
		f.warn("backups in the data directory are lost with its disk: name another one with --backup-dir")
	}
	c.Backups = b
	return nil
}

// within reports whether path is dir or lies below it. Both are full paths.
func within(dir, path string) bool {
	below, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(below)
}
