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
	"path/filepath"
	"strings"

	"pando/internal/host/datadir"
	"pando/internal/security/access"
	"pando/internal/v3db"
	"pando/snapshot"
	"pando/store"
	"pando/store/compat"
)

// A file of `etcdctl snapshot save` is a bbolt database and its SHA-256. Between the two, Pando puts
// the v2 half as a snapshot.Appendix, or only a snapshot.IndexNote.
const (
	boltMagic       = 0xED0CDAED
	boltMagicOffset = 16
	sector          = snapshot.Sector
)

// isEtcdSnapshot reports whether a file begins as a database.
func isEtcdSnapshot(name string) bool { return beginsAsDatabase(headOf(name)) }

func beginsAsDatabase(head []byte) bool {
	return len(head) >= boltMagicOffset+4 && binary.NativeEndian.Uint32(head[boltMagicOffset:]) == boltMagic
}

// checkHash reads such a file, and returns its size without the hash. A hash has to be right if there
// is one.
func checkHash(r io.Reader, size int64, hashOptional bool) (int64, error) {
	switch rest := size % sector; {
	case rest != sha256.Size && hashOptional:
		return io.CopyN(io.Discard, r, size)
	case rest != sha256.Size:
		return 0, errors.New("not a whole snapshot: it has no hash at its end. " +
			"If it is the file member/snap/db of a stopped server, restore the whole data directory, or the file with --skip-hash-check")
	}
	sum, want := sha256.New(), make([]byte, sha256.Size)
	n, err := io.CopyN(sum, r, size-sha256.Size)
	if err == nil {
		_, err = io.ReadFull(r, want)
	}
	padding := hashOptional && [sha256.Size]byte(want) == [sha256.Size]byte{} // a server's file has any size
	if err == nil && !padding && !bytes.Equal(sum.Sum(nil), want) {
		err = errors.New("not a whole snapshot: its SHA-256 does not match")
	}
	return n, err
}

// v2Half returns the unverified v2 half of such a file, or nil if it has none. end is the file's size
// without the hash. leftOut says that the file has a v2 half which may not belong to the database.
func v2Half(file *os.File, size, end int64, database v3db.Summary) (_ *io.SectionReader, leftOut bool, _ error) {
	if has, err := snapshot.HasAppendix(file, database.Bytes); !has {
		return nil, false, err
	}
	half, err := snapshot.OpenAppendix(file, database.Bytes, end)
	if hasHash := end < size; hasHash {
		return half, false, err
	}
	// A file without a hash may be a server's database, in which etcd's restore has left an appendix
	// and overwritten the index. Once etcd has served it, the appendix is damaged or out of date.
	var found snapshot.Found
	if err == nil {
		found, err = snapshot.Verify(io.NewSectionReader(half, 0, half.Size()), half.Size(), nil)
	}
	sameIndex := database.Index == 0 || database.Index == found.Meta.Index
	if err == nil && (sameIndex || isUnservedDatabase(file.Name())) {
		return half, false, nil
	}
	return nil, true, nil
}

// isUnservedDatabase reports whether a file is the database of a restored directory that has never served.
func isUnservedDatabase(name string) bool {
	path, err := filepath.Abs(name)
	dataDir, isDatabase := strings.CutSuffix(path, datadir.InMember(string(filepath.Separator), datadir.Snap, datadir.Database))
	return err == nil && isDatabase && Directory{DataDir: dataDir}.neverHadLeader()
}

// V2LeftOutWarning follows the name of a file whose Contents have V2LeftOut.
const V2LeftOutWarning = "also has v2 data, which is left out, because it may be damaged or older than the v3 data. " +
	"Use the snapshot that etcd's tools have restored, or member/snap/db within the directory that they made"

// inspectEtcds is InspectFile for such a file, or for a server's database.
func (v Visitor) inspectEtcds(name string, r io.Reader, size int64) (*Contents, error) {
	end, err := checkHash(r, size, true)
	if err != nil {
		return nil, err
	}
	c := &Contents{Bytes: size, NoHash: end == size}
	if err := v.survey(c, name); err != nil {
		return c, err
	}
	return c, withFile(name, func(file *os.File, _ int64) error {
		if err := checkPadding(file, end); err != nil {
			return err
		}
		c.V3Bytes = c.V3.Bytes
		half, leftOut, err := v2Half(file, size, end, *c.V3)
		if half == nil {
			c.V2LeftOut = leftOut
			return err
		}
		tree, err := v.scan(half, half.Size())
		c.Meta, c.Index, c.Keys = tree.Meta, tree.Index, tree.Keys
		return err
	})
}

// checkPadding refuses data that ends within a sector, except for the zeros behind a server's database.
func checkPadding(file *os.File, end int64) error {
	rest, err := io.ReadAll(io.NewSectionReader(file, end-end%sector, end%sector))
	if len(bytes.Trim(rest, "\x00")) > 0 {
		return errors.New("not a whole snapshot: it is cut off before the end of its hash")
	}
	return err
}

// oldestV3Version is the cluster version of a database that names none.
const oldestV3Version = "3.4.0"

// opensV3 is the command that tells the v2 half that a database belongs to it.
func opensV3(clusterVersion string) store.Command {
	return store.Command{
		Method: store.MethodPut, Path: "/0/version", Val: cmp.Or(clusterVersion, oldestV3Version), OpensV3: true,
	}
}

// readEtcds verifies such a file, and loads its v2 half into s.
func (r *Restore) readEtcds(file *os.File, size int64, s *store.Store) (source, error) {
	end, err := checkHash(file, size, r.SkipHashCheck)
	if err != nil {
		return source{}, err
	}
	found, err := v3db.Survey(file.Name(), func(string, int) {})
	if r.SkipHashCheck {
		err = v3db.IgnoreChecksum(err)
	}
	if err != nil {
		return source{}, err
	}
	half, leftOut, err := v2Half(file, size, end, found)
	if err != nil {
		return source{}, err
	}
	if half == nil {
		index, err := snapshot.NotedIndex(file, found.Bytes)
		if err != nil {
			return source{}, err
		}
		s.BeginAfter(index)
		m := makeV2Half(s, found)
		r.warnOfMissingV2(leftOut, found.AuthEnabled)
		return source{meta: m, database: copyDatabase(file.Name(), found.Bytes, m), ofEtcdctl: true, lacksV2: true}, nil
	}
	loaded, err := loadV2Half(half, half.Size(), s)
	src := source{meta: loaded.Meta, ofEtcdctl: true}
	if s.HasV3() { // otherwise the database is only there for etcd's tools
		src.database = copyDatabase(file.Name(), found.Bytes, loaded.Meta)
	}
	return src, err
}

// makeV2Half makes s the empty v2 half that belongs to a database.
func makeV2Half(s *store.Store, found v3db.Summary) snapshot.Meta {
	m := snapshot.Meta{Index: max(found.Index, 1), Term: 1}
	s.Apply(m.Index, m.Term, opensV3(found.ClusterVersion))
	ofEtcd34 := found.ClusterVersion != "" && !compat.Applied(s).Before34() // only etcd stores a version
	for _, restriction := range restrictions(found.AuthEnabled, ofEtcd34) {
		s.Apply(m.Index, m.Term, restriction.Command())
	}
	return m
}

func (r *Restore) warnOfMissingV2(leftOut, v3Passwords bool) {
	warnings, what := cmp.Or(r.Warnings, io.Discard), "is a snapshot of the v3 API: it has no v2 keys, v2 users or shares"
	if leftOut {
		what = V2LeftOutWarning
	}
	fmt.Fprintln(warnings, "warning:", r.File, what)
	if v3Passwords {
		fmt.Fprintln(warnings, "warning: its passwords do not guard v2 keys, so the v2 API is off unless the server has --enable-v2")
	}
}

// copyDatabase returns source.database for the first bytes of a file.
func copyDatabase(name string, size int64, m snapshot.Meta) func(file string) error {
	extract := func(to io.Writer) error {
		return withFile(name, func(file *os.File, _ int64) error {
			_, err := io.CopyN(to, file, size)
			return err
		})
	}
	return func(file string) error {
		if err := WriteDurably(file, extract); err != nil {
			return err
		}
		return v3db.Detach(file, m.Index, m.Term)
	}
}

// hasEssentialAppendix reports whether a server's database is followed by the essential v2 half of a
// snapshot, as it is when etcd's tools have restored that snapshot. A database that cannot be read has none.
func hasEssentialAppendix(database string) (has bool) {
	found, err := v3db.Survey(database, func(string, int) {})
	if err == nil {
		err = withFile(database, func(file *os.File, _ int64) (err error) {
			has, err = snapshot.HasEssentialAppendix(file, found.Bytes)
			return err
		})
	}
	return has && err == nil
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
