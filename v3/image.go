package v3

import (
	"context"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// images keeps defragmentation and the readers of the whole file apart. bbolt would stop all writes
// first, and then wait for the slowest reader.
type images struct {
	open sync.RWMutex // held for reading by each open image
	turn sync.Mutex   // held by the one defragmentation that runs or waits for images
}

// take returns the image that open returns. It counts as open until it is closed.
func (i *images) take(open func() backend.Snapshot) backend.Snapshot {
	i.open.RLock()
	image := open()
	return openImage{image, sync.OnceValue(func() error {
		defer i.open.RUnlock()
		return image.Close()
	})}
}

type openImage struct {
	backend.Snapshot
	close func() error
}

// Close implements backend.Snapshot. It may be called again.
func (i openImage) Close() error { return i.close() }

// Defragmentation looks imageLooks times whether the images are closed. Waiting in Lock would hold
// up the log, which takes images for other members.
const (
	imageLooks = 40
	imagePause = 50 * time.Millisecond
)

var errImageOpen = status.Error(codes.FailedPrecondition,
	"etcdserver: a snapshot of the database is being sent: defragment when it is done")

// without calls do while no image is open, or refuses.
func (i *images) without(ctx context.Context, do func() error) error {
	i.turn.Lock()
	defer i.turn.Unlock()
	for range imageLooks {
		if i.open.TryLock() {
			defer i.open.Unlock()
			return do()
		}
		select {
		case <-time.After(imagePause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return errImageOpen
}

// Size is how many bytes of the database are in use. Any goroutine may call it; it does not wait.
func (d *Database) Size() int64 {
	if file := d.backend(); file != nil {
		return file.SizeInUse()
	}
	return 0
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
