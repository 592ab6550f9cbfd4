package backup

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/v3db"
	"pando/raft/wal"
	"pando/snapshot"
	"pando/store"
)

// Contents describes a backup or a data directory.
type Contents struct {
	Meta    snapshot.Meta // zero for a file of `etcdctl snapshot save` that has no v2 half
	Index   uint64        // the etcd index
	Keys    int64         // of the v2 API, without directories
	Bytes   int64         // of the backup
	V3Bytes int64         // of the v3 database; 0 if there is none
	V3      *v3db.Summary // nil if there is no database, or if it was not opened
	NoHash  bool          // a bare database, whose values nothing vouches for
	// V2LeftOut says that such a database is followed by a v2 half which cannot be used.
	V2LeftOut bool

	// The remaining fields are known for a data directory only.
	V2Auth         bool
	ClusterVersion string
	Members        []store.Member
	LogEnd         wal.Position // with the entries that are not known to be committed
}

// Visitor gets the keys of each API with the sizes of their values. Its functions may be nil.
type Visitor struct{ V2, V3 func(key string, size int) }

// Verify reads a backup of size bytes to its end, in constant memory. It does not open the database.
func Verify(r io.Reader, size int64) (*Contents, error) { return Visitor{}.scan(r, size) }

// VerifyFile is Verify for a file.
func VerifyFile(name string) (c *Contents, err error) {
	err = withFile(name, func(file *os.File, size int64) error {
		c, err = Verify(file, size)
		return err
	})
	return c, err
}

func (v Visitor) scan(r io.Reader, size int64) (*Contents, error) {
	c := &Contents{Bytes: size}
	seen, err := snapshot.Verify(r, size, func(payload io.Reader) (err error) {
		c.Index, err = store.Scan(payload, func(e store.Entry) {
			if e.Dir || !strings.HasPrefix(e.Path, "/1/") {
				return
			}
			c.Keys++
			if v.V2 != nil {
				v.V2(strings.TrimPrefix(e.Path, "/1"), e.Bytes)
			}
		})
		return err
	})
	c.Meta, c.V3Bytes = seen.Meta, seen.Database
	return c, err
}

func (v Visitor) survey(c *Contents, database string) error {
	if v.V3 == nil {
		v.V3 = func(string, int) {}
	}
	summary, err := v3db.Survey(database, v.V3)
	c.V3 = &summary
	return err
}

// InspectFile describes a file of `pando backup` or `etcdctl snapshot save`. It reads the size bytes
// of the file from r, and opens it again by name for the database.
func InspectFile(name string, r io.Reader, size int64, v Visitor) (*Contents, error) {
	if packingOf(headOf(name)) != nil {
		return InspectNamed(name, v)
	}
	if isEtcdSnapshot(name) {
		return v.inspectEtcds(name, r, size)
	}
	c, err := v.scan(r, size)
	if err != nil || c.V3Bytes == 0 {
		return c, err
	}
	return c, WithScratch(filepath.Dir(name), func(dir string) error {
		database := filepath.Join(dir, datadir.Database)
		if err := snapshot.ExtractDatabase(fsys.OS, name, database); err != nil {
			return err
		}
		return v.survey(c, database)
	})
}

// InspectNamed is InspectFile for a caller that does not follow the progress. It also takes a pipe,
// and "-" for standard input.
func InspectNamed(name string, v Visitor) (c *Contents, err error) {
	err = withPlainFile(name, func(plain string) error {
		return withFile(plain, func(file *os.File, size int64) error {
			c, err = InspectFile(plain, file, size, v)
			return err
		})
	})
	return c, err
}

// Inspect describes the state that the member has on disk.
func (d Directory) Inspect(v Visitor) (c *Contents, err error) {
	err = WithScratch(d.DataDir, func(dir string) error {
		r := replay{from: d, scratch: dir}
		at, err := r.load()
		if err != nil {
			return err
		}
		c, err = v.scanStore(r.store, snapshot.Meta{Index: at.Index, Term: at.Term})
		if err != nil {
			return err
		}
		c.LogEnd, c.V2Auth = r.logEnd, r.store.View().AuthEnabled()
		c.ClusterVersion, c.Members = r.store.View().ClusterVersion(), r.store.View().Members()
		if !r.store.View().V3 {
			return nil
		}
		err = v.survey(c, r.database())
		c.Bytes, c.V3Bytes = c.Bytes+c.V3.Bytes, c.V3.Bytes
		return err
	})
	return c, err
}

// scanStore scans the backup that a store would give.
func (v Visitor) scanStore(st *store.Store, m snapshot.Meta) (*Contents, error) {
	for _, member := range st.View().Members() {
		m.Voters = append(m.Voters, member.ID)
	}
	stream, err := snapshot.NewStream(m, st.Image())
	if err != nil {
		return nil, err
	}
	from, to := io.Pipe()
	var writer sync.WaitGroup
	writer.Go(func() {
		_, err := stream.WriteTo(to)
		to.CloseWithError(err)
	})
	defer writer.Wait()
	defer from.Close()
	return v.scan(from, stream.Size())
}
