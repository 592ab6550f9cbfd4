package v3db

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db/dbfile"
	"pando/store"
	"pando/store/share"
)

// entry is a put as it stands in the log.
func entry(t *testing.T, id uint64, key string) []byte {
	t.Helper()
	data, err := proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: id}, Put: &pb.PutRequest{Key: []byte(key)}})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// opened is a database that the entry at index 5 has opened, at a path of its own or the given one.
func opened(t *testing.T, path string, last uint64) *Database {
	t.Helper()
	d := New(path, share.New(store.New(store.Options{})), Options{Logger: zap.NewNop()})
	if err := d.Begin(0, last, false); err != nil {
		t.Fatal(err)
	}
	if err := d.Open(5, 1); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	return d
}

func closed(t *testing.T, d *Database) {
	t.Helper()
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestReplay: what the database has is not carried out again, and what it has not is.
func TestReplay(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	for index := uint64(6); index < 9; index++ {
		id, result, err := d.Apply(index, 1, entry(t, index, "k"), true)
		if r, ok := result.(*apply.Result); err != nil || id != index || !ok || r.Err != nil {
			t.Fatalf("%d, %v, %v", id, result, err)
		}
	}
	closed(t, d)
	d = opened(t, path, 9)
	for index := uint64(6); index < 10; index++ {
		if _, _, err := d.Apply(index, 1, entry(t, index, "k"), false); err != nil {
			t.Fatal(err)
		}
	}
	r, err := d.kv.Range(t.Context(), []byte("k"), nil, mvcc.RangeOptions{})
	if err != nil || len(r.KVs) != 1 || r.KVs[0].Version != 4 || r.Rev != 5 {
		t.Errorf("%+v, %v", r, err)
	}
}

// TestBeginRefuses: a database that does not belong to the log beside it is refused, by a sentence that says which file is wrong,
// and is as it was afterwards.
func TestBeginRefuses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	begin := func(snapshot, last uint64) error {
		d := New(path, share.New(store.New(store.Options{})), Options{Logger: zap.NewNop()})
		defer d.Close()
		return d.Begin(snapshot, last, true)
	}
	if err := begin(7, 9); err == nil || !strings.Contains(err.Error(), "is missing") {
		t.Errorf("without a file: %v", err)
	}
	unfinished := path + scratchInfix + "17"
	if err := os.WriteFile(unfinished, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := begin(7, 9); err == nil || !strings.Contains(err.Error(), unfinished) || !exists(unfinished) {
		t.Errorf("an unfinished copy is not named and kept: %v", err)
	}
	d := opened(t, path, 4)
	if _, _, err := d.Apply(8, 1, entry(t, 1, "k"), true); err != nil {
		t.Fatal(err)
	}
	closed(t, d)
	for _, c := range []struct {
		snapshot, last uint64
		want           string
	}{
		{8, 8, ""}, {7, 9, ""},
		{9, 12, "older than the snapshot"},
		{6, 7, "ahead of the log"},
		{8, 8, ""},
	} {
		err := begin(c.snapshot, c.last)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("snapshot %d, log up to %d: %v, want %q", c.snapshot, c.last, err, c.want)
		}
	}
	if err := os.WriteFile(path, []byte(strings.Repeat("no database", 1000)), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := begin(8, 8); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("with a damaged file: %v", err)
	}
}

// TestCover: v2 entries do not touch the database, but a snapshot behind them has it follow before it gets its name.
func TestCover(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	d.Cover(100, 2)()
	image, err := os.ReadFile(path) // what a kill would leave
	if err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(t.TempDir(), "db")
	if err := os.WriteFile(copied, image, 0o600); err != nil {
		t.Fatal(err)
	}
	again := New(copied, share.New(store.New(store.Options{})), Options{Logger: zap.NewNop()})
	defer again.Close()
	if err := again.Begin(100, 100, true); err != nil {
		t.Error(err)
	}
}

// TestInstallWhileInUse: a snapshot from the leader may replace the file while somebody makes the one before durable, or smaller. The
// new one stays.
func TestInstallWhileInUse(t *testing.T) {
	dir := t.TempDir()
	d, other := opened(t, filepath.Join(dir, "db"), 4), opened(t, filepath.Join(dir, "came"), 4)
	for i := range uint64(5000) {
		if _, _, err := d.Apply(6+i, 1, entry(t, i+1, fmt.Sprint(i)+strings.Repeat("x", 1000)), false); err != nil {
			t.Fatal(err)
		}
	}
	other.Cover(20_000, 2)()
	closed(t, other)
	settle := d.Cover(6000, 1)
	smaller := make(chan error)
	go func() {
		var err error
		d.withFile(func(b backend.Backend) {
			smaller <- nil
			err = b.Defrag()
		})
		smaller <- err
	}()
	<-smaller
	if err := d.Install(filepath.Join(dir, "came")); err != nil {
		t.Fatal(err)
	}
	if err := <-smaller; err != nil && !errors.Is(err, dbfile.ErrRetired) {
		t.Error(err)
	}
	d.closing.Wait()
	settle()
	closed(t, d)
	if index, err := IndexOf(d.path); err != nil || index != 20_000 {
		t.Errorf("the file that is there has index %d, %v", index, err)
	}
}

// TestLeftovers: what a process that was killed has left beside the database is removed at the next start.
func TestLeftovers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	closed(t, opened(t, path, 4))
	left := []string{path + ".tmp.123", filepath.Join(filepath.Dir(path), "0000000000000003.snap.db")}
	for _, name := range left {
		if err := os.WriteFile(name, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d := New(path, share.New(store.New(store.Options{})), Options{Logger: zap.NewNop()})
	defer d.Close()
	if err := d.Begin(5, 5, true); err != nil {
		t.Fatal(err)
	}
	for _, name := range left {
		if exists(name) {
			t.Errorf("%s is still there", name)
		}
	}
}
