package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// ErrNoScratch says that temporary space is lacking, which says nothing about the data.
var ErrNoScratch = errors.New("no room for a working copy")

// WithScratch gives use a private temporary directory, which it may remove and make again.
// Where the system has no place for one, as in the container image, it is made in fallback or in memory.
func WithScratch(fallback string, use func(dir string) error) (err error) {
	var private string
	for _, place := range []string{os.TempDir(), fallback, "/dev/shm"} {
		if private, err = os.MkdirTemp(place, ".pando-"); err == nil {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("%w (set TMPDIR): %w", ErrNoScratch, err)
	}
	defer os.RemoveAll(private)
	dir := filepath.Join(private, "copy")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return use(dir)
}
