package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// standardInput is the name that stands for it.
const standardInput = "-"

// packing is a format in which people keep backups.
type packing struct {
	name   string
	offset int
	magic  string
	// open is nil for a format that the user has to unpack, with the command.
	open    func(io.Reader) (io.Reader, error)
	command string
}

var packings = []packing{
	{name: "gzip", magic: "\x1f\x8b", open: func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) }},
	{name: "bzip2", magic: "BZh", open: func(r io.Reader) (io.Reader, error) { return bzip2.NewReader(r), nil }},
	{name: "xz", magic: "\xfd7zXZ\x00", command: "xz -dk FILE"},
	{name: "zstd", magic: "\x28\xb5\x2f\xfd", command: "zstd -d FILE"},
	{name: "lz4", magic: "\x04\x22\x4d\x18", command: "unlz4 FILE"},
	{name: "zip", magic: "PK\x03\x04", command: "unzip FILE"},
	{name: "tar", offset: 257, magic: "ustar", command: "tar xf FILE"},
	// Up to 1.4.0, `pando backup -` wrote its prompt to standard output.
	{name: "a password prompt in front", magic: "Password: \n", command: "tail -c +12 FILE >NEW"},
}

// snapshotTag is the first byte of a file of `pando backup`: the protobuf tag of its checksum.
const snapshotTag = 0x08

func beginsAsBackup(head []byte) bool {
	return beginsAsDatabase(head) || len(head) > 0 && head[0] == snapshotTag
}

// packingOf returns nil if the first bytes of a file are those of no such format.
func packingOf(head []byte) *packing {
	for _, p := range packings {
		if !beginsAsBackup(head) && bytes.HasPrefix(head[min(p.offset, len(head)):], []byte(p.magic)) {
			return &p
		}
	}
	return nil
}

// headOf returns the first bytes of a regular file. The next reader reports its errors.
func headOf(name string) []byte {
	file, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer file.Close()
	head := make([]byte, sector)
	n, _ := file.ReadAt(head, 0)
	return head[:n]
}

// isStream reports whether a backup has to be copied before it can be read at any offset.
func isStream(name string) bool {
	info, err := os.Stat(name)
	return name == standardInput ||
		err == nil && !info.IsDir() && (!info.Mode().IsRegular() || packingOf(headOf(name)) != nil)
}

// unpack copies such a backup. It stops at once if the first bytes are not those of a backup.
func unpack(to io.Writer, name string) (err error) {
	file := os.Stdin
	if name != standardInput {
		if file, err = os.Open(name); err != nil {
			return err
		}
		defer file.Close()
	}
	in := bufio.NewReader(file)
	head, err := in.Peek(sector)
	if p := packingOf(head); p != nil && p.open != nil {
		var inner io.Reader
		if inner, err = p.open(in); err == nil {
			in = bufio.NewReader(inner)
			head, err = in.Peek(sector)
		}
	}
	switch p := packingOf(head); {
	case err != nil && err != io.EOF:
	case len(head) == 0:
		return errors.New("it is empty")
	case p != nil:
		return fmt.Errorf("it is packed with %s: unpack it first (%s)", p.name, cmp.Or(p.command, p.name+" -dk FILE"))
	case !beginsAsBackup(head):
		return errors.New("it is not a file of `pando backup` or `etcdctl snapshot save`")
	default:
		_, err = io.Copy(to, in)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("not a whole snapshot: the packed file is cut off")
	}
	return err
}

// withPlainFile gives use the name of a regular, unpacked file with the backup.
func withPlainFile(name string, use func(file string) error) error {
	if !isStream(name) {
		return use(name)
	}
	return WithScratch(filepath.Dir(name), func(dir string) error {
		return withCopy(dir, func(to io.Writer) error { return unpack(to, name) }, use)
	})
}

// withCopy writes a working copy into a directory that the caller removes. It is not durable.
func withCopy(dir string, write func(io.Writer) error, use func(file string) error) error {
	file, err := os.CreateTemp(dir, "backup-")
	if err != nil {
		return err
	}
	if err := errors.Join(write(file), file.Close()); err != nil {
		return err
	}
	return use(file.Name())
}
