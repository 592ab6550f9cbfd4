package snapshot

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"path/filepath"

	"pando/internal/host/fsys"
)

// incomingName is the file that a snapshot of another member is written to. It is not one that Write removes, which may
// be at work at the same time.
const incomingName = "incoming.snap.part"

// Received is a snapshot from another member: durable and verified, but without its name.
type Received struct {
	*Reader

	fs    fsys.FS
	dir   string
	named bool
	other string // its database
}

// Receive writes a snapshot, as OpenWhole returns it, to a temporary file in dir, makes it durable and verifies it. Its database
// gets the name that it has until it is installed: the next start takes it only if the snapshot has its name, too. The caller ends
// with Discard. There is one at a time in a directory.
func Receive(f fsys.FS, dir string, r io.Reader) (*Received, error) {
	in := bufio.NewReaderSize(onlyReader{r}, 256<<10)
	got, err := receive(f, dir, func(name string) error {
		size, err := frameSize(in)
		if err != nil {
			return err
		}
		return short(create(f, name, 0o644, func(w io.Writer) (int64, error) { return io.CopyN(w, in, size) }))
	})
	if err != nil {
		return nil, err
	}
	name := DatabaseName(dir, got.Meta.Index)
	found, err := saveDatabase(f, name, in)
	if err != nil {
		return nil, errors.Join(err, got.Discard())
	}
	if found {
		got.other = name
	}
	return got, nil
}

// ReceivePayload is Receive for a payload that came without a frame.
func ReceivePayload(f fsys.FS, dir string, m Meta, p Payload) (*Received, error) {
	return receive(f, dir, func(name string) error {
		_, err := fill(f, name, m, p)
		return err
	})
}

// onlyReader keeps io.CopyBuffer to its buffer.
type onlyReader struct{ io.Reader }

func receive(f fsys.FS, dir string, write func(name string) error) (_ *Received, err error) {
	name := filepath.Join(dir, incomingName)
	defer func() {
		if err != nil {
			f.Remove(name) // if this fails too, RemoveLeftovers does it
		}
	}()
	if err := write(name); err != nil {
		return nil, err
	}
	r, err := openAny(f, name, nil)
	if err != nil {
		return nil, err
	}
	return &Received{Reader: r, fs: f, dir: dir}, nil
}

// Database is the name of the database that came with it, "" if none did.
func (r *Received) Database() string { return r.other }

// File describes the file under the name that Name gives it.
func (r *Received) File() File {
	return File{Name: filepath.Join(r.dir, fileName(r.Meta)), Meta: r.Meta, Size: r.Size, Paired: r.other != ""}
}

// Name gives the file its name, durably. The record in the log comes before.
func (r *Received) Name() error {
	if err := r.fs.Rename(r.file.Name(), r.File().Name); err != nil {
		return err
	}
	r.named = true
	return r.fs.SyncDir(r.dir)
}

// Discard closes the file, and removes it if it has no name.
func (r *Received) Discard() error {
	err := r.Close()
	if !r.named {
		err = errors.Join(err, r.fs.Remove(r.file.Name()))
		if r.other != "" {
			err = errors.Join(err, r.fs.Remove(r.other))
		}
	}
	return err
}

// RemoveLeftovers removes what a process that ended while it received a snapshot has left in dir.
func RemoveLeftovers(f fsys.FS, dir string) error {
	err := f.Remove(filepath.Join(dir, incomingName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
