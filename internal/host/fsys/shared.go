package fsys

import (
	"path/filepath"
	"slices"
	"strings"

	"pando/internal/host/datadir"
)

// system are directories that every program of a machine uses, empty or not, and homes.
var system = []string{
	"/", "/bin", "/boot", "/dev", "/etc", "/home", "/home/*", "/lib", "/lib64", "/media", "/opt", "/proc", "/root", "/run", "/sbin", "/sys", "/tmp",
	"/usr", "/usr/bin", "/usr/include", "/usr/lib", "/usr/lib64", "/usr/libexec", "/usr/local", "/usr/local/bin", "/usr/local/etc",
	"/usr/local/lib", "/usr/local/sbin", "/usr/local/share", "/usr/sbin", "/usr/share", "/usr/src",
	"/var", "/var/backups", "/var/cache", "/var/lib", "/var/local", "/var/lock", "/var/log", "/var/mail", "/var/opt", "/var/run", "/var/spool", "/var/tmp",
}

// System reports whether dir is a directory of the machine, in which a server should not have its
// files.
func System(dir string) bool {
	return slices.ContainsFunc(system, func(pattern string) bool {
		match, _ := filepath.Match(pattern, datadir.Absolute(dir))
		return match
	})
}

// Shared reports whether dir is one of the system's or holds something that is neither a server's
// nor on the way to one of the other directories. known is false if dir cannot be listed.
func Shared(f FS, dir string, others ...string) (shared, known bool) {
	if System(dir) {
		return true, true
	}
	entries, err := f.ReadDir(dir)
	for _, e := range entries {
		name := filepath.Join(datadir.Absolute(dir), e.Name())
		if !ours(e.Name()) && !slices.ContainsFunc(others, func(other string) bool { return other != "" && within(name, datadir.Absolute(other)) }) {
			return true, true
		}
	}
	return false, err == nil
}

// ours reports whether a name belongs in a data directory, or in one of the log or the snapshots.
func ours(name string) bool {
	switch filepath.Ext(name) {
	case ".wal", ".snap", ".tmp", ".broken":
		return true
	}
	return datadir.KindOf(name) != datadir.Foreign || name == datadir.Database || name == datadir.Past ||
		name == datadir.DataNote || strings.HasPrefix(name, "README")
}
