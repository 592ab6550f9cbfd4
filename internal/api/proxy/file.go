package proxy

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/internal/network/urls"
)

// maxFile bounds what is read of the file, in bytes.
const maxFile = 1 << 20

// clusterFile keeps the known cluster over restarts, in the JSON of knownCluster, readable by the owner
// only. What was saved is durable, and at any moment the file is whole.
type clusterFile struct {
	fs        fsys.FS
	dir, name string
}

func newClusterFile(f fsys.FS, dataDir string) clusterFile {
	dir := filepath.Join(dataDir, datadir.Proxy)
	return clusterFile{fs: f, dir: dir, name: filepath.Join(dir, datadir.ProxyMembers)}
}

// load reads the file. found is false if there is no file yet.
func (c clusterFile) load() (known knownCluster, found bool, err error) {
	file, err := c.fs.OpenFile(c.name, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return known, false, nil
	}
	if err != nil {
		return known, false, c.advise(err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxFile))
	if err != nil {
		return known, false, c.advise(err)
	}
	if err := json.Unmarshal(text, &known); err != nil {
		return known, false, c.advise(err)
	}
	at := urls.Place{}
	var peers []string
	for _, text := range known.PeerURLs { // which somebody may have written by hand
		text = strings.TrimSpace(text)
		if u, err := at.Parse(text); err == nil {
			text = u
		}
		if text != "" {
			peers = append(peers, text)
		}
	}
	if len(peers) == 0 {
		return known, false, c.advise(errors.New("it names no member"))
	}
	known.PeerURLs = peers
	return known, true, nil
}

func (c clusterFile) advise(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return err
	}
	return fmt.Errorf("the proxy's list of members in %s cannot be used: %w. Remove the file to begin again from the flags", c.name, err)
}

// makeDir makes the directory durable, which marks a data directory as a proxy's.
func (c clusterFile) makeDir() error { return durable.MakeDir(c.fs, c.dir) }

// save exchanges the file for another.
func (c clusterFile) save(known knownCluster) error {
	text, err := json.Marshal(known)
	if err != nil {
		return err
	}
	return durable.WriteFile(c.fs, c.name, text, 0o600)
}
