package offsite

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/gzip"

	"pando/internal/wait"
)

// Bucket is the backups under one URL. Any goroutine may call its methods.
type Bucket struct {
	location
	store   objectStore
	keyFile string
	keys    atomic.Pointer[keyring]
}

// Open checks a URL and reads the keys. It does not contact the store.
func Open(url, keyFile string) (*Bucket, error) {
	l, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	b := &Bucket{location: l, store: directory(l.prefix), keyFile: keyFile}
	if l.bucket != "" {
		if b.store, err = newS3(l); err != nil {
			return nil, err
		}
	}
	return b, b.loadKeys()
}

func (b *Bucket) loadKeys() error {
	keys, err := readKeys(b.keyFile)
	if err == nil {
		b.keys.Store(keys)
	}
	return err
}

// encode writes an object: gzip inside age, with the object's name in the header of gzip.
func (b *Bucket) encode(to io.Writer, name string, write func(io.Writer) error) error {
	encrypted, err := age.Encrypt(to, b.keys.Load().first)
	if err != nil {
		return err
	}
	packed, _ := gzip.NewWriterLevel(encrypted, gzip.BestSpeed) // the level is valid
	packed.Name = name
	return cmp.Or(write(packed), packed.Close(), encrypted.Close())
}

// decode is the inverse of encode. use gets only authentic bytes. The rest of the object is
// verified after it has returned.
func (b *Bucket) decode(from io.Reader, name string, use func(*bufio.Reader) error) error {
	decrypted, err := age.Decrypt(from, b.keys.Load().all...)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return fmt.Errorf("wrong key: no key in --backup-key %s decrypts the object", b.keyFile)
	}
	if err != nil {
		return errDamaged
	}
	unpacked, err := gzip.NewReader(decrypted)
	if err != nil {
		return errDamaged
	}
	if unpacked.Name != name {
		return fmt.Errorf("the object is misplaced: it was written as %q", unpacked.Name)
	}
	content := &trackedReader{Reader: unpacked}
	err = use(bufio.NewReader(content))
	if err == nil {
		_, err = io.Copy(io.Discard, content)
	}
	if content.failure != nil {
		return errDamaged
	}
	return err
}

var errDamaged = errors.New("the object is damaged")

// trackedReader remembers its error, which shows the layer that has failed.
type trackedReader struct {
	io.Reader
	failure error
}

func (r *trackedReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil && err != io.EOF {
		r.failure = err
	}
	return n, err
}

// download passes the stored bytes of an object to use, again if the download breaks off.
func (b *Bucket) download(ctx context.Context, name string, use func(io.Reader) error) error {
	return retry(ctx, isTemporary, func() error {
		body, err := b.store.get(ctx, name)
		if err != nil {
			return err
		}
		defer body.Close()
		stored := &trackedReader{Reader: body}
		err = use(stored)
		if failure := cmp.Or(ctx.Err(), stored.failure); failure != nil {
			return &storeError{fmt.Errorf("the download broke off: %w", failure), false}
		}
		return err
	})
}

func (b *Bucket) list(ctx context.Context, folder, after string) (names []string, err error) {
	err = retry(ctx, isTemporary, func() error {
		names, err = b.store.list(ctx, folder, after)
		return err
	})
	return names, err
}

func (b *Bucket) put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	err := retry(ctx, isTemporary, func() error {
		return b.store.put(ctx, name, io.NewSectionReader(content, 0, size))
	})
	if err != nil {
		return fmt.Errorf("cannot upload %s: %w", name, err)
	}
	return nil
}

// retry repeats a step a few times while it fails quickly, with an error that may pass.
func retry(ctx context.Context, mayPass func(error) bool, step func() error) error {
	for pause := 50 * time.Millisecond; ; pause *= 2 {
		began := time.Now()
		err := step()
		if !mayPass(err) || pause > time.Second/2 || time.Since(began) > 5*time.Second || !wait.Sleep(ctx, pause) {
			return err
		}
	}
}

// writeFile writes a working copy. It is not durable.
func writeFile(name string, write func(io.Writer) error) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return cmp.Or(write(file), file.Close())
}
