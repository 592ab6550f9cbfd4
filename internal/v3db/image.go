package v3db

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/v3db/dbfile"
	"pando/internal/wait"
)

// Pages returns an image of the file as it is now. It has to be closed before the Database is. A
// defragmentation does not begin beside one, which would keep the old file on the disk and in the
// address space for as long as it likes.
func (f *liveFile) Pages() *Image {
	f.images.Add(1)
	file := f.current.Load()
	i := &Image{Snapshot: file.Snapshot()}
	i.close = sync.OnceValue(func() error {
		defer f.images.Add(-1)
		return i.Snapshot.Close()
	})
	i.Verify = sync.OnceValue(func() error {
		if err := f.Damage(); err != nil || f.unchecked {
			return err
		}
		_, err := verifyPages(f.path, dbfile.TxOf(i.Snapshot), unpaced)
		return f.noteVerified(file, err)
	})
	return i
}

// Image is the pages of a database at one moment.
type Image struct {
	backend.Snapshot
	// Verify returns an error if the image is damaged. Its first call reads all of it.
	Verify func() error

	close func() error
}

// WriteTo implements backend.Snapshot. It writes nothing of a damaged image, so no backup and no
// other member gets one.
func (i *Image) WriteTo(w io.Writer) (int64, error) {
	if err := i.Verify(); err != nil {
		return 0, err
	}
	return i.Snapshot.WriteTo(w)
}

// Close implements backend.Snapshot. It may be called again.
func (i *Image) Close() error { return i.close() }

// Defragmentation looks imageLooks times whether the images are closed.
const (
	imageLooks = 40
	imagePause = 50 * time.Millisecond
)

var errImageOpen = status.Error(codes.FailedPrecondition,
	"etcdserver: a snapshot of the database is being sent: defragment when it is done")

// awaitNoImage returns when no image is open, or soon refuses.
func (f *liveFile) awaitNoImage(ctx context.Context) error {
	for range imageLooks {
		if f.images.Load() == 0 {
			return nil
		}
		if !wait.Sleep(ctx, imagePause) {
			return ctx.Err()
		}
	}
	return errImageOpen
}

// Outgrown returns a function that reports whether an image that is taken now has to be given up.
// No page is reused while an image is open, so a slow reader would run the database into its quota.
func (d *Database) Outgrown() func() bool {
	room := int64(d.mapSize)
	if quota := d.options.QuotaBytes; quota > 0 {
		room = quota
	}
	size := d.Size()
	most := size + max((room-size)/2, minImageGrowth)
	return func() bool { return d.Size() > most }
}

// minImageGrowth lets a database be saved that is full, or nearly so.
const minImageGrowth = 16 << 20

// Image is the database as it is now, for a client to keep. One that is not there yet is empty.
func (rd *Reader) Image() (pages backend.Snapshot, err error) {
	d := rd.db
	if d.IsOpen() {
		d.withFile(func(backend.Backend) { pages = d.Pages() })
		return pages, nil
	}
	file, err := os.CreateTemp(filepath.Dir(d.path), filepath.Base(d.path)+scratchInfix+"*")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	if err := createEmpty(file.Name()); err != nil {
		return nil, err
	}
	all, err := io.ReadAll(file)
	return pagesInMemory{bytes.NewReader(all)}, err
}

type pagesInMemory struct{ *bytes.Reader }

// Close implements backend.Snapshot.
func (pagesInMemory) Close() error { return nil }
