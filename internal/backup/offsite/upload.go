package offsite

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"pando/internal/host/diskspace"
)

// errBroken is the class of errors after which a chain cannot be continued.
var errBroken = errors.New("a new chain will begin")

// upload is an encoded object in a file without a name. It is kept until it has been read back: a
// request that has failed may still arrive, so a retry has to send the same bytes.
type upload struct {
	bucket    *Bucket
	name, dir string
	file      *os.File
	size      int64
	sum       []byte
	sent      bool
}

// prepare encodes an object on the disk of dir, not durably. The caller closes the upload.
func (b *Bucket) prepare(dir, name string, write func(io.Writer) error) (*upload, error) {
	file, err := os.CreateTemp(dir, ".upload-")
	if err != nil {
		return nil, err
	}
	u, hash := &upload{bucket: b, name: name, dir: dir, file: file}, sha256.New()
	err = errors.Join(os.Remove(file.Name()), b.encode(io.MultiWriter(u, hash), name, write))
	if err != nil {
		u.close()
		return nil, err
	}
	u.sum = hash.Sum(nil)
	return u, nil
}

func (u *upload) Write(b []byte) (int, error) {
	u.size += int64(len(b))
	if err := u.checkRoom(); err != nil {
		return 0, err
	}
	return u.file.Write(b)
}

// checkRoom fails if a large upload takes room that the member's log needs.
func (u *upload) checkRoom() error {
	if u.size > 1<<20 && diskspace.Free(u.dir) < diskspace.LeftByBackups {
		return fmt.Errorf("%s has no room for a copy of the upload: %d MiB are kept free for the log",
			u.dir, diskspace.LeftByBackups>>20)
	}
	return nil
}

func (u *upload) close() {
	if u != nil {
		_ = u.file.Close() // its content is no longer needed
	}
}

// send returns nil once the store has given the same bytes back.
func (u *upload) send(ctx context.Context) error {
	if err := u.checkRoom(); err != nil {
		return fmt.Errorf("%w; %w", err, errBroken)
	}
	if u.sent {
		// Under some policies, S3 does not reveal that an object is missing, and refuses it instead.
		if err := u.verify(ctx); !errors.Is(err, errMissing) && !errors.Is(err, errRefused) {
			return err
		}
	}
	u.sent = true
	if err := u.bucket.put(ctx, u.name, u.file, u.size); err != nil {
		return err
	}
	return u.verify(ctx)
}

func (u *upload) verify(ctx context.Context) error {
	hash := sha256.New()
	err := u.bucket.download(ctx, u.name, func(r io.Reader) error {
		hash.Reset()
		_, err := io.Copy(hash, io.LimitReader(r, u.size+1))
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot read back %s: %w", u.name, err)
	}
	if !bytes.Equal(hash.Sum(nil), u.sum) {
		_ = u.bucket.store.remove(ctx, u.name) // if it stays, a restore reports it as damaged
		return fmt.Errorf("%s differs from what was uploaded when it is read back; %w", u.name, errBroken)
	}
	return nil
}
