package v3db

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"pando/internal/host/datadir"
	"pando/snapshot/boltfile"
	"pando/store"
	"pando/store/share"
	"pando/test/harness/seeds"
)

var damageRounds = flag.Int("damage-rounds", 100, "of TestRandomDamage")

func succeeds(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// carry applies the next entry, and waits for the end of a compaction.
func carry(t testing.TB, d *Database, r *pb.InternalRaftRequest) {
	t.Helper()
	r.Header = &pb.RequestHeader{ID: 1}
	data, _ := proto.Marshal(r)
	_, result, err := d.Apply(d.Applied()+1, 1, data, true)
	succeeds(t, err)
	if done, _ := result.(*apply.Result); done != nil && done.Physc != nil {
		<-done.Physc
	}
}

// exercise writes to every bucket.
func exercise(t *testing.T, d *Database, puts int) {
	for i := range puts {
		key, lease := fmt.Append(nil, "key", i%40), int64(1+i%3)
		carry(t, d, &pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: lease, TTL: 100}})
		carry(t, d, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: key, Value: []byte("value"), Lease: lease}})
		if i%25 == 0 {
			carry(t, d, &pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: lease}})
		}
	}
	for _, r := range []*pb.InternalRaftRequest{
		{AuthUserAdd: &pb.AuthUserAddRequest{Name: "user", Options: &authpb.UserAddOptions{NoPassword: true}}},
		{AuthRoleAdd: &pb.AuthRoleAddRequest{Name: "role"}},
		{AuthRoleGrantPermission: &pb.AuthRoleGrantPermissionRequest{Name: "role", Perm: &authpb.Permission{Key: []byte("k")}}},
		{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: "user", Role: "role"}},
		{Compaction: &pb.CompactionRequest{Revision: d.kv.Rev() - int64(puts)*2/3}},
	} {
		carry(t, d, r)
	}
}

func unopened(path string) *Database {
	return New(path, share.New(store.New(store.Options{})), Options{Logger: zap.NewNop()})
}

func hashOf(t *testing.T, d *Database) uint32 {
	sum, err := (&Reader{db: d}).Hash()
	succeeds(t, err)
	return sum
}

// spoil damages a file in one of the ways of a disk.
func spoil(random *rand.Rand, path string, whole []byte) error {
	image, at := bytes.Clone(whole), random.IntN(len(whole))
	for image[at] == 0 && image[max(at-4, 0)] == 0 { // most of a file is empty
		at = random.IntN(len(whole))
	}
	switch random.IntN(20) {
	case 0:
		return os.RemoveAll(path)
	case 1:
		image = image[:at]
	case 2:
		clear(image[at:])
	case 3, 4, 5:
		size := 1 << random.IntN(13)
		clear(image[at/size*size:][:size])
	case 6, 7, 8:
		image[at/4096*4096+random.IntN(64)] ^= 1 << random.IntN(8)
	default:
		image[at] ^= 1 << random.IntN(8)
	}
	return errors.Join(os.RemoveAll(path), os.WriteFile(path, image, 0o600))
}

// TestRandomDamage: a start ends with ErrDatabase, or gives a database that goes on working. With a
// seal, that has what was written or knows that it is damaged.
func TestRandomDamage(t *testing.T) {
	random, path := rand.New(rand.NewPCG(seeds.Of(t), 0)), filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	exercise(t, d, 100)
	index, want := d.Applied(), hashOf(t, d)
	closed(t, d)
	images := map[bool][]byte{true: used(t, path)}
	foreign, err := bolt.Open(path, 0o600, nil) // it commits a list of free pages
	succeeds(t, err, foreign.Close())
	images[false] = used(t, path)

	for round := range *damageRounds {
		sealed := round%2 == 0
		succeeds(t, spoil(random, path, images[sealed]))
		d := unopened(path)
		switch err := d.Begin(index, index, true); {
		case errors.Is(err, datadir.ErrDatabase) && errors.Is(err, datadir.ErrDamaged):
		case err != nil:
			t.Fatalf("round %d: %v", round, err)
		case sealed && d.Damage() == nil && (hashOf(t, d) != want || d.Applied() != index):
			t.Fatalf("round %d: the damage is not noticed", round)
		default:
			exercise(t, d, 3)
			_, _ = d.kv.Range(t.Context(), []byte{0}, []byte{}, mvcc.RangeOptions{}) // it may only not crash
		}
		closed(t, d)
	}
}

// TestDamageIsNeverForgotten: no write and no copy gives wrong values a right checksum.
func TestDamageIsNeverForgotten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	exercise(t, d, 100)
	succeeds(t, d.Scrub(t.Context()), d.Rewrite(t.Context()), d.Scrub(t.Context()))
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	succeeds(t, err)
	defer file.Close()
	succeeds(t, boltfile.CopyLive(file, path+".sound"))
	_, err = IndexOf(path + ".sound")
	whole, unread := io.ReadAll(file)
	_, unwritten := file.WriteAt(bytes.ReplaceAll(whole, []byte("value"), []byte("valud")), 0)
	succeeds(t, err, unread, unwritten, boltfile.CopyLive(file, path+".copy"))

	exercise(t, d, 3)
	succeeds(t, d.Rewrite(t.Context()))
	image := d.Pages()
	if n, err := image.WriteTo(io.Discard); n > 0 || !errors.Is(err, ErrChecksum) || d.Damage() == nil {
		t.Errorf("an image has %d bytes: %v, %v", n, err, d.Damage())
	}
	succeeds(t, image.Close(), d.Close())
	for _, name := range []string{path, path + ".copy"} {
		if _, err := IndexOf(name); !errors.Is(err, ErrChecksum) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if d = opened(t, path, 1000); d.Damage() == nil {
		t.Error("a start has forgotten it")
	}
	succeeds(t, d.Install(path+".sound"), d.Damage(), d.Scrub(t.Context()))
}

// filled is a database with so many keys of 256 bytes.
func filled(b *testing.B, path string, keys int) *Database {
	d := unopened(path)
	succeeds(b, d.Begin(0, 0, false), d.Open(1, 1))
	for i := range keys {
		carry(b, d, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: fmt.Append(nil, "key", i), Value: make([]byte, 256)}})
	}
	return d
}

func BenchmarkApplyPut(b *testing.B) {
	succeeds(b, filled(b, filepath.Join(b.TempDir(), "db"), b.N).Close())
}

func BenchmarkBegin(b *testing.B) {
	const keys = 200_000
	path := filepath.Join(b.TempDir(), "db")
	succeeds(b, filled(b, path, keys).Close())
	for b.Loop() {
		d := unopened(path)
		succeeds(b, d.Begin(1, keys+1, true), d.Close())
	}
}
