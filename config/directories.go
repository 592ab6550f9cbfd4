package config

import (
	"path/filepath"

	"pando/internal/datadir"
)

// directories says where the data is, with full paths: whoever reads about them in a message finds them from anywhere.
func (f *flags) directories(c *Config) {
	c.DataDir = f.dataDir
	if c.DataDir == "" {
		c.DataDir = c.Name + ".etcd"
		f.warn("no data-dir provided, using default data-dir ./%s", c.DataDir)
	}
	c.DataDir = fullPath(c.DataDir)
	c.SnapDir = datadir.InMember(c.DataDir, datadir.Snap)
	if f.walDir == "" {
		c.WALDir = datadir.InMember(c.DataDir, datadir.WAL)
		f.info("the data is in %s", c.DataDir)
		return
	}
	c.WALDir = fullPath(f.walDir)
	f.info("the data is in %s, its log in %s", c.DataDir, c.WALDir)
}

func fullPath(name string) string {
	if full, err := filepath.Abs(name); err == nil {
		return full
	}
	return name // the working directory is gone
}
