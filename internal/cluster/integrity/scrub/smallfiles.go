package scrub

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
)

// maxSmallBytes bounds the copies that one look takes.
const maxSmallBytes = 1 << 20

// smallFiles has copies of datadir.SmallFiles. One that goes while all else stays was meant to go. It is
// forgotten at the second look, because the first may fall into the removal of everything.
type smallFiles struct {
	dataDir      string
	last, before []smallFile
}

type smallFile struct {
	path    string
	mode    fs.FileMode
	content []byte
}

func (s *smallFiles) remember() {
	s.last, s.before = nil, s.last
	room := int64(maxSmallBytes)
	for _, pattern := range datadir.SmallFiles() {
		names, _ := fs.Glob(os.DirFS(s.dataDir), pattern) // the patterns are valid
		for _, name := range names {
			path := filepath.Join(s.dataDir, name)
			info, err := os.Stat(path)
			if err != nil || !info.Mode().IsRegular() || info.Size() > room || filepath.Ext(name) == datadir.StagingSuffix {
				continue
			}
			if content, err := os.ReadFile(path); err == nil {
				s.last, room = append(s.last, smallFile{path, info.Mode(), content}), room-info.Size()
			}
		}
	}
}

// putBack durably writes those that are missing.
func (s *smallFiles) putBack() error {
	for _, f := range slices.Concat(s.last, s.before) {
		if _, err := os.Lstat(f.path); !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := durable.MakeDir(host.FS(), filepath.Dir(f.path)); err != nil {
			return err
		}
		staging := f.path + ".copy" + datadir.StagingSuffix // the file's owner may be using the usual name
		err := durable.Replace(host.FS(), f.path, staging, f.mode, func(to fsys.File) error {
			_, err := to.Write(f.content)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
