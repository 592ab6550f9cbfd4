//go:build long

package etcd34

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"pando/test/harness/keys"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// etcd and etcdctl are the installed ones; a test that cannot find them fails.
const (
	etcd    = "/usr/bin/etcd"
	etcdctl = "/usr/bin/etcdctl"
)

var v2 = []string{"--enable-v2"}

// fill makes a data directory with Pando, of which there are snapshots if args ask for them. The Pando still runs.
func fill(t *testing.T, args ...string) (*server.Server, content.State) {
	t.Helper()
	seed := seeds.Of(t)
	s := server.Start(t, server.Options{Args: args})
	r := rand.New(rand.NewPCG(seed, 0))
	// No directory expires: etcd 3.4, when it replays the log, adds dir to that event.
	content.Expire(t, s.Endpoint, r, false)
	last := content.Fill(t, s.Endpoint, r, 150)
	return s, content.Read(t, s.Endpoint, last)
}

// found starts a server on a directory and says what it finds different. The indexes that the start itself takes, for
// the member's attributes, a new cluster version and the like, are not counted, but there must be some. The server
// still runs.
func found(t *testing.T, o server.Options, before content.State) *server.Server {
	t.Helper()
	s := server.Start(t, o)
	content.WaitFor(t, s.Endpoint, before.Index+1)
	after := content.Read(t, s.Endpoint, before.Last)
	if d := before.Same(after, after.Index-before.Index); d != "" {
		t.Fatalf("%s found\n%s", cmp.Or(o.Binary, "Pando"), d)
	}
	return s
}

func stop(t *testing.T, s *server.Server) {
	t.Helper()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
}

// etcd 3.4 starts on Pando's directory. Where there is a snapshot it wants a v3 backend that is at least as
// new, for which a file with one key will do (docs/dev/spec/data-directory.md, section 1). Pando starts on what
// etcd 3.4 leaves behind.
func TestEtcd34OnPandosDirectory(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{"log only": nil, "snapshots": {"--snapshot-count=50"}} {
		t.Run(name, func(t *testing.T) {
			pando, before := fill(t, args...)
			stop(t, pando)
			if len(args) > 0 {
				writeBackend(t, pando.Dir)
			}
			there := found(t, server.Options{Binary: etcd, Dir: pando.Dir, Args: v2}, before)
			last := content.Fill(t, there.Endpoint, rand.New(rand.NewPCG(3, 4)), 100)
			before = content.Read(t, there.Endpoint, last)
			stop(t, there)
			found(t, server.Options{Dir: pando.Dir, Args: args}, before)
		})
	}
}

// writeBackend writes member/snap/db: bucket meta, key consistent_index, the index of the newest snapshot.
func writeBackend(t *testing.T, dir string) {
	t.Helper()
	snaps, err := filepath.Glob(filepath.Join(dir, "member", "snap", "*.snap"))
	if err != nil || len(snaps) == 0 {
		t.Fatalf("no snapshot in %s: %v", dir, err)
	}
	var term, index uint64
	newest := filepath.Base(snaps[len(snaps)-1]) // Glob sorts, and the names sort as their terms and indexes do
	if _, err := fmt.Sscanf(newest, "%16x-%16x.snap", &term, &index); err != nil {
		t.Fatalf("%s: %v", newest, err)
	}
	db, err := bolt.Open(filepath.Join(dir, "member", "snap", "db"), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bolt.Tx) error {
		meta, err := tx.CreateBucket([]byte("meta"))
		if err != nil {
			return err
		}
		return meta.Put([]byte("consistent_index"), binary.BigEndian.AppendUint64(nil, index))
	})
	if err != nil {
		t.Fatal(err)
	}
}

// etcdctl backup copies Pando's directory, of a server that runs as of one that was stopped, and etcd 3.4 as
// well as Pando start a new cluster from the copy (docs/dev/spec/server.md, section 9). There must be a snapshot:
// from the log, this etcdctl leaves out the old member's own entries, and without them all later ones get lower
// indexes.
func TestBackup(t *testing.T) {
	t.Parallel()
	pando, before := fill(t, "--snapshot-count=50")
	running := backup(t, pando.Dir)
	stop(t, pando)
	stopped := backup(t, pando.Dir)
	for name, dir := range map[string]string{"running": running, "stopped": stopped} {
		t.Run(name, func(t *testing.T) {
			stop(t, found(t, server.Options{
				Binary: etcd, Args: append([]string{"--force-new-cluster"}, v2...), Dir: copied(t, dir),
			}, before))

			o := server.Options{Args: []string{"--force-new-cluster"}, Dir: copied(t, dir)}
			s := found(t, o, before)
			last := content.Fill(t, s.Endpoint, rand.New(rand.NewPCG(5, 6)), 20)
			more := content.Read(t, s.Endpoint, last)
			stop(t, s)
			o.Args = nil
			found(t, o, more)
		})
	}
}

// A backup of the log alone lacks the entries about members, so the indexes are others; the keys are there.
func TestBackupOfTheLogAlone(t *testing.T) {
	pando := server.Start(t, server.Options{})
	for i := range 5 {
		if a := server.Put(t, pando.Endpoint, fmt.Sprint("/k", i), "v"); a.Status != http.StatusCreated {
			t.Errorf("a new key: %v", a)
		}
	}
	stop(t, pando)
	o := server.Options{Args: []string{"--force-new-cluster"}, Dir: backup(t, pando.Dir)}
	for range 2 {
		s := server.Start(t, o)
		for i := range 5 {
			do(t, s.Endpoint, http.MethodGet, keys.Path(fmt.Sprint("/k", i), "quorum", "true"))
		}
		stop(t, s)
		o.Args = nil
	}
}

// copied copies a data directory. It begins again if a running server renames a file meanwhile.
func copied(t *testing.T, dir string) (to string) {
	t.Helper()
	server.Await(t, "a whole copy", 30*time.Second, func() error {
		to = filepath.Join(t.TempDir(), "data")
		return os.CopyFS(to, os.DirFS(dir))
	})
	return to
}

func backup(t *testing.T, dir string) (to string) {
	t.Helper()
	to = filepath.Join(t.TempDir(), "backup")
	server.RealEtcdctl(t, "2", "backup", "--data-dir", dir, "--backup-dir", to)
	return to
}

// The way back from a takeover: what etcd 3.4 left behind is kept, and etcd 3.4 goes on with it.
func TestWayBack(t *testing.T) {
	t.Parallel()
	there := server.Start(t, server.Options{Binary: etcd, Args: v2})
	last := content.Fill(t, there.Endpoint, rand.New(rand.NewPCG(7, 8)), 100)
	before := content.Read(t, there.Endpoint, last)
	stop(t, there)
	pando := found(t, server.Options{Dir: there.Dir}, before)
	content.Fill(t, pando.Endpoint, rand.New(rand.NewPCG(9, 10)), 20)
	stop(t, pando)
	goBack(t, there.Dir)
	found(t, server.Options{Binary: etcd, Dir: there.Dir, Args: v2}, before)
}
