package config

import (
	"pando/internal/host/datadir"
)

// directories says where the data is, with full paths: whoever reads about them in a message finds them from anywhere.
func (f *flags) directories(c *Config) {
	c.DataDir = f.dataDir
	if c.DataDir == "" {
		c.DataDir, c.defaultDataDir = f.defaultDataDir(), true
		f.info("no data-dir provided, using default data-dir ./%s", c.DataDir)
	}
	c.DataDir = datadir.Absolute(c.DataDir)
	c.SnapDir = datadir.InMember(c.DataDir, datadir.Snap)
	if f.walDir == "" {
		c.WALDir = datadir.InMember(c.DataDir, datadir.WAL)
		f.info("the data is in %s", c.DataDir)
		return
	}
	c.WALDir = datadir.Absolute(f.walDir)
	f.info("the data is in %s, its log in %s", c.DataDir, c.WALDir)
}

// defaultDataDir is NAME.etcd. A member that is named after its host keeps its directory when the
// host gets another name.
func (f *flags) defaultDataDir() string {
	dir := f.name + datadir.DefaultSuffix
	if !f.cfg.SelfManaged() || f.given("name") {
		return dir
	}
	if former := datadir.OfRenamedHost(dir); former != "" {
		f.warn("this host has a new name, %s: the member goes on with its data in ./%s", f.name, former)
		return former
	}
	return dir
}

// DataDirIsDefault reports whether no setting names the data directory.
func (c *Config) DataDirIsDefault() bool { return c.defaultDataDir }
