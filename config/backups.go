package config

import (
	"errors"
	"flag"
	"path/filepath"
	"strings"
	"time"

	"pando/config/duration"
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

// Offsite says where the cluster's continuous backups go. It is zero without --backup-url.
type Offsite struct {
	URL, KeyFile string        // as given: the server checks them
	Every        time.Duration // between two chains
	Keep         int           // chains, unless the URL has keep=; 0: all
	// Restore is the value of --restore: "", "latest", or At in RFC 3339.
	Restore string
	At      time.Time
}

// backupFlags are the flags for Backups, as given.
type backupFlags struct {
	dir   string
	every goTime
	keep  uint

	url, key, restore string
}

func (f *flags) backupFlags(s *flag.FlagSet) {
	b := &f.backups
	b.every = goTime(time.Hour.Milliseconds())
	s.StringVar(&b.dir, "backup-dir", "",
		"`Directory` that this member writes backup files to, preferably on another disk. Default: none, but "+
			"DATA-DIR/backups with --init or --join.")
	s.Var(&b.every, "backup-every",
		"`Time` between two backups. No file is written if the data has not changed. 0: no backups.")
	s.UintVar(&b.keep, "backup-keep", 24,
		"Number of backup `files` that this member keeps. It is also the minimum number of full backups kept "+
			"at --backup-url, unless that URL has a keep=TIME parameter. 0: keep all.")
	s.StringVar(&b.url, "backup-url", "",
		"`URL` for continuous, encrypted backups: s3://BUCKET/PREFIX or file:///DIR. Give all members the same "+
			"URL. This flag needs --backup-key.")
	s.StringVar(&b.key, "backup-key", "",
		"`File` with the encryption keys for --backup-url, as created by age-keygen. New backups are "+
			"encrypted with the first key. All keys are tried for decryption.")
	s.StringVar(&b.restore, "restore", "",
		"If the data directory is empty, restore the cluster from --backup-url. The value is 'latest', or a "+
			"date and `time` such as '2026-12-25 21:30'.")
}

func (b backupFlags) schedule() Backups {
	return Backups{Every: b.every.duration(), Keep: int(min(b.keep, noLimit))}
}

// scheduleBackups comes after directories.
func (f *flags) scheduleBackups(c *Config) error {
	b := f.backups.schedule()
	switch {
	case b.Every == 0:
		return nil
	case f.backups.dir != "":
		b.Dir = datadir.Absolute(f.backups.dir)
	case c.SelfManaged():
		b.Dir = filepath.Join(c.DataDir, DefaultBackupDir)
	default:
		for _, name := range []string{"backup-every", "backup-keep"} {
			if f.given(name) && c.Offsite.URL == "" {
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
	if within(c.DataDir, b.Dir) && c.Offsite.URL == "" {
		f.info("backups in the data directory are lost with its disk: name another one with --backup-dir")
	}
	c.Backups = b
	return nil
}

func (f *flags) offsiteBackups() error {
	given, schedule := f.backups, f.backups.schedule()
	switch {
	case strings.Contains(given.dir, "://"), strings.HasPrefix(given.dir, "s3:"):
		return contradiction("%s takes a directory: give a URL to --backup-url", f.from["backup-dir"])
	case given.url == "" && given.restore != "":
		return contradiction("%s needs --backup-url. For a file, use `pando restore FILE`", f.from["restore"])
	case given.url == "" && given.key != "":
		f.warn("nothing is encrypted: %s needs --backup-url", f.from["backup-key"])
		return nil
	case given.url == "":
		return nil
	case schedule.Every == 0:
		return contradiction("%s cannot be used with --backup-every 0, which turns backups off", f.from["backup-url"])
	}
	if path, _, _ := strings.Cut(given.url, "?"); strings.Contains(path, "&") {
		f.warn("%s: the & and all after it count as part of the prefix. Parameters begin with ?", f.from["backup-url"])
	}
	o := Offsite{URL: given.url, KeyFile: given.key, Every: schedule.Every, Keep: schedule.Keep}
	o.Restore = strings.ToLower(given.restore)
	if o.Restore != "" && o.Restore != "latest" {
		at, err := duration.ParseDate(o.Restore, time.Local)
		switch {
		case errors.Is(err, duration.ErrZone):
			return contradiction("%s %v", f.from["restore"], err)
		case err != nil || at.IsZero():
			return contradiction(`%s must be latest, or a time with a date, such as "2026-12-25 21:30"`, f.from["restore"])
		}
		o.At, o.Restore = at, at.UTC().Format(time.RFC3339Nano)
	}
	f.cfg.Offsite = o
	return nil
}

// within reports whether path is dir or lies below it. Both are full paths.
func within(dir, path string) bool {
	below, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(below)
}
