package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pando/internal/host/datadir"
)

// override is a value of the configuration file that has lost to a different value from source.
type override struct{ inFile, winner, source string }

// chooseDataDir decides between the data directories that different sources name.
func (f *flags) chooseDataDir() error {
	if err := f.packagedDataDir(); err != nil {
		return err
	}
	// etcd ignores flags and variables if it has a configuration file, so its data is in the file's directory.
	inFile := f.shadowed["data-dir"].inFile
	if inFile != "" && abandons(inFile, f.dataDir) {
		return refuse("%[1]s names the data directory %[2]s, which holds data or cannot be read, but %[3]s overrides "+
			"it with %[4]s. etcd would use %[2]s. `pando inspect DIR` shows what each has. "+
			"Remove either %[3]s or the file's data-dir", f.value("config-file"), inFile, f.from["data-dir"], f.dataDir)
	}
	return nil
}

// CheckTakeover is for a data directory that etcd has written. It returns an *ExitError if Pando would
// serve the keys without TLS where etcd did not, or on more addresses. A member that Pando already
// runs continues.
func (c *Config) CheckTakeover() error {
	if c.openedPort == nil || usedByPando(c.DataDir) {
		return nil
	}
	return c.openedPort
}

// openedPort returns the refusal of CheckTakeover.
func (f *flags) openedPort(apis APIs) error {
	plain := func(url string) bool { return !Listen{URL: url}.Secure() }
	if apis.GatewayOff && f.listenHTTP.given && slices.ContainsFunc(f.listenHTTP.read(f.scheme(false)), plain) {
		return refuse("%[1]s has a URL without TLS. etcd served no v3 keys there, because %[2]s is false, but Pando "+
			"would serve all keys there. For probes and metrics, move that URL to --listen-metrics-urls. "+
			"If clients should reach the keys there, omit %[2]s for the first start",
			f.from["listen-client-http-urls"], f.from["enable-grpc-gateway"])
	}
	// etcd ignores flags and variables if it has a configuration file.
	for _, name := range []string{"listen-client-urls", "listen-client-http-urls", "listen-peer-urls"} {
		o := f.shadowed[name]
		if o.opensPlainPort() {
			return refuse("%[1]s has %[2]s: %[3]s, but %[4]s overrides it with %[5]s. etcd ignored that setting, and "+
				"Pando would serve etcd's data without TLS. Remove %[4]s, or put the same URLs into the file",
				f.value("config-file"), name, Redacted(o.inFile), o.source, Redacted(o.winner))
		}
	}
	return f.openedByImage()
}

// opensPlainPort reports whether the file has a URL with TLS, and the override adds a URL without TLS.
// A URL without a scheme has TLS if its port has a certificate.
func (o override) opensPlainPort() bool {
	inFile := SplitList(strings.ToLower(o.inFile))
	secure := func(url string) bool { return Listen{URL: url}.Secure() }
	added := func(url string) bool { return strings.HasPrefix(url, "http:") && !slices.Contains(inFile, url) }
	return slices.ContainsFunc(inFile, secure) && slices.ContainsFunc(SplitList(strings.ToLower(o.winner)), added)
}

// packagedDataDir applies the default of --data-dir. It never leaves behind a member that an earlier
// release has put there in spite of the user's setting.
func (f *flags) packagedDataDir() error {
	packaged := f.packaged["data-dir"]
	switch {
	case !f.newlyOutranks("data-dir"):
		_, err := f.usePackaged("data-dir")
		return err
	case !holdsData(packaged) || sameFile(packaged, f.dataDir):
		return nil
	case abandons(f.dataDir, packaged),
		holdsData(f.dataDir) && !exists(datadir.InMember(packaged)+datadir.KeptSuffix): // else etcd's data was copied over
		return refuse("two directories hold data, or cannot be read: %[1]s, which %[2]s names, and %[3]s, which is the "+
			"default here. `pando inspect DIR` shows what each has. "+
			"Choose one with PANDO_DATA_DIR=%[1]s or PANDO_DATA_DIR=%[3]s", f.dataDir, f.from["data-dir"], packaged)
	}
	f.warn("%[2]s is not used: this member's data is in %[3]s, which Pando up to 1.1.0 used "+
		"in spite of that setting. Set PANDO_DATA_DIR=%[3]s, or stop the member and move everything from there to an empty %[1]s",
		f.dataDir, f.from["data-dir"], packaged)
	f.dataDir = packaged
	return nil
}

// abandons reports whether a start in the directory chosen may leave the real data behind in other.
// A member that Pando already runs in chosen continues.
func abandons(other, chosen string) bool {
	if datadir.Absolute(other) == datadir.Absolute(chosen) || sameFile(other, chosen) {
		return false
	}
	// An unreadable chosen directory is not refused here: a server fails there anyway, and `pando health`
	// reads these flags for users who may not enter the directory.
	return (holdsData(other) || isUnreadable(other)) && !usedByPando(chosen) && !isUnreadable(chosen)
}

func isUnreadable(dir string) bool {
	_, err := os.Lstat(datadir.InMember(dir, datadir.Snap))
	return errors.Is(err, fs.ErrPermission)
}

// usedByPando reports whether a data directory has a file that no member of etcd writes.
func usedByPando(dir string) bool {
	return datadir.IsSelfManaged(dir) || slices.ContainsFunc([]string{
		datadir.InMember(dir, datadir.Founding), datadir.InMember(dir, datadir.Past), datadir.InMember(dir, datadir.Audit),
		datadir.InMember(dir, datadir.WALNote), datadir.InMember(dir) + datadir.KeptSuffix,
		filepath.Join(dir, datadir.PendingBackup), filepath.Join(dir, datadir.SetAside),
		filepath.Join(dir, datadir.Proxy, datadir.ProxyMembers),
	}, exists)
}

// holdsData reports whether a server would go on with something in the directory. A volume may have
// the user's certificates in pki, or --wal-dir in wal, so those names alone do not count.
func holdsData(dir string) bool {
	return slices.ContainsFunc([]string{
		datadir.InMember(dir, datadir.WAL), datadir.InMember(dir, datadir.Snap), datadir.InMember(dir) + datadir.KeptSuffix,
		filepath.Join(dir, datadir.Snap), filepath.Join(dir, datadir.Proxy, datadir.ProxyMembers), filepath.Join(dir, datadir.PendingBackup),
	}, exists)
}

func sameFile(a, b string) bool {
	first, _ := os.Stat(a) // SameFile is false for a missing file
	second, _ := os.Stat(b)
	return os.SameFile(first, second)
}
