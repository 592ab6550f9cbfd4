package backup

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"pando/internal/security/access"
	"pando/internal/v3db"
	"pando/snapshot"
	"pando/store"
	"pando/store/compat"
)

// A file of `etcdctl snapshot save` is a bbolt database and its SHA-256. It has no v2 half.
const (
	boltMagic       = 0xED0CDAED
	boltMagicOffset = 16
	sector          = 512 // divides the size of the database in such a file
)

// isEtcdSnapshot reports whether a file begins as a database.
func isEtcdSnapshot(name string) bool { return beginsAsDatabase(headOf(name)) }

func beginsAsDatabase(head []byte) bool {
	return len(head) >= boltMagicOffset+4 && binary.NativeEndian.Uint32(head[boltMagicOffset:]) == boltMagic
}

// readEtcdSnapshot copies the database out of such a file and returns its size. A hash has to be right
// if there is one.
func readEtcdSnapshot(to io.Writer, r io.Reader, size int64, hashOptional bool) (int64, error) {
	switch rest := size % sector; {
	case rest != sha256.Size && hashOptional:
		return io.CopyN(to, r, size)
	case rest != sha256.Size:
		return 0, errors.New("not a whole snapshot: it has no hash at its end. " +
			"If it is the file member/snap/db of a stopped server, restore the whole data directory, or the file with --skip-hash-check")
	}
	sum, want := sha256.New(), make([]byte, sha256.Size)
	n, err := io.CopyN(io.MultiWriter(to, sum), r, size-sha256.Size)
	if err == nil {
		_, err = io.ReadFull(r, want)
	}
	padding := hashOptional && [sha256.Size]byte(want) == [sha256.Size]byte{} // a server's file has any size
	if err == nil && !padding && !bytes.Equal(sum.Sum(nil), want) {
		err = errors.New("not a whole snapshot: its SHA-256 does not match")
	}
	return n, err
}

// inspectEtcds is InspectFile for such a file, or for a server's database.
func (v Visitor) inspectEtcds(name string, r io.Reader, size int64) (*Contents, error) {
	n, err := readEtcdSnapshot(io.Discard, r, size, true)
	if err != nil {
		return nil, err
	}
	c := &Contents{Bytes: size, V3Bytes: n, NoHash: n == size}
	if err := v.survey(c, name); err != nil || !c.NoHash || size-c.V3.Bytes >= sha256.Size {
		return c, err
	}
	return c, withFile(name, func(file *os.File, _ int64) error {
		rest, err := io.ReadAll(io.NewSectionReader(file, c.V3.Bytes, sha256.Size))
		if len(bytes.Trim(rest, "\x00")) > 0 { // a server's file may be padded
			return errors.New("not a whole snapshot: it is cut off within the hash at its end")
		}
		return err
	})
}

// oldestV3Version is the cluster version of a database that names none.
const oldestV3Version = "3.4.0"

// opensV3 is the command that tells the v2 half that a database belongs to it.
func opensV3(clusterVersion string) store.Command {
	return store.Command{
		Method: store.MethodPut, Path: "/0/version", Val: cmp.Or(clusterVersion, oldestV3Version), OpensV3: true,
	}
}

// readEtcds verifies such a file, and makes s the empty v2 half that belongs to it.
func (r *Restore) readEtcds(name string, s *store.Store) (source, error) {
	extract := func(to io.Writer) error {
		return withFile(name, func(file *os.File, size int64) error {
			_, err := readEtcdSnapshot(to, file, size, r.SkipHashCheck)
			return err
		})
	}
	if err := extract(io.Discard); err != nil {
		return source{}, err
	}
	found, err := v3db.Survey(name, func(string, int) {})
	if r.SkipHashCheck {
		err = v3db.IgnoreChecksum(err)
	}
	if err != nil {
		return source{}, err
	}
	m := snapshot.Meta{Index: max(found.Index, 1), Term: 1}
	s.Apply(m.Index, m.Term, opensV3(found.ClusterVersion))
	ofEtcd34 := found.ClusterVersion != "" && !compat.Applied(s).Before34() // only etcd stores a version
	for _, restriction := range restrictions(found.AuthEnabled, ofEtcd34) {
		s.Apply(m.Index, m.Term, restriction.Command())
	}
	if r.Warnings != nil {
		fmt.Fprintf(r.Warnings, "warning: %s is a snapshot of the v3 API: it has no v2 keys, v2 users or shares\n", r.File)
		if found.AuthEnabled {
			fmt.Fprintln(r.Warnings, "warning: its passwords do not guard v2 keys, "+
				"so the v2 API is off unless the server has --enable-v2")
		}
	}
	return source{m, func(file string) error {
		if err := WriteDurably(file, extract); err != nil {
			return err
		}
		return v3db.Detach(file, m.Index, m.Term)
	}}, nil
}

// restrictions returns what a takeover of the cluster would keep in force. Those about
// certificates matter only on a port that has a CA.
func restrictions(onlyV3WithPasswords, ofEtcd34 bool) (all []access.Restriction) {
	if onlyV3WithPasswords {
		all = append(all, access.NoV2)
	}
	if ofEtcd34 {
		all = append(all, access.ClientCertificates, access.PeerCertificates, access.PeerAddresses)
	}
	return all
}
