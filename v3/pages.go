package v3

import (
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"pando/internal/v3db/boltpage"
)

// checkPages verifies that the pages of a file form a sorted tree. bbolt checks that when it opens
// a file for writing, but panics on a goroutine of its own, where nobody can recover. The caller uses
// withDamage, because the mapped file may not be readable.
func checkPages(file string, tx *bolt.Tx) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	data, err := unix.Mmap(int(f.Fd()), 0, int(tx.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return fmt.Errorf("%s cannot be mapped: %w", file, err)
	}
	defer unix.Munmap(data)
	if err := boltpage.Check(data, tx.DB().Info().PageSize, uint64(tx.Cursor().Bucket().Root())); err != nil {
		return damaged(file, err)
	}
	return nil
}
