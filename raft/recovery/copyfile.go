package recovery

import (
	"fmt"
	"io"
	"os"

	"pando/internal/host/durable"
	"pando/internal/host/fsys"
)

// copyFile copies a file, whose bytes are durable then.
func copyFile(f fsys.FS, from, to string) error {
	in, err := f.OpenFile(from, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer in.Close()
	return durable.Create(f, to, 0o600, func(out fsys.File) error {
		_, err := io.Copy(out, in)
		return err
	})
}

// spare is the room for the first files of the new log, in bytes.
const spare = 16 << 20

// checkRoom refuses a takeover for which the disk has no room, before it has filled that.
func (s *etcd3) checkRoom(cfg Config, l layout) error {
	need := int64(spare)
	for _, file := range s.files(l) {
		info, err := cfg.FS.Stat(file)
		if err != nil {
			return err
		}
		need += info.Size()
	}
	free, err := fsys.Free(cfg.DataDir)
	if err == nil && free < need {
		err = fmt.Errorf("%w: its copy needs %d MB, and %d MB are free. Make room, or move the data directory to a larger disk", ErrDataDir, need>>20, free>>20)
	}
	return err
}
