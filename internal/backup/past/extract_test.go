package past

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/internal/host/fsys"
	"pando/internal/security/budget"
	"pando/internal/v3db"
	"pando/raft/wal"
	"pando/test/harness/need"
)

// mixedLog writes stretches of v2 and of v3, and entries that the next leader replaces. It returns
// the value at each index of v2.
func (g *rig) mixedLog(random *rand.Rand) (values []string) {
	log, err := wal.Create(fsys.OS, g.o.WALDir, wal.Metadata{}, wal.Options{SegmentSize: 16 << 10})
	g.ok(err)
	defer log.Close()
	g.store.AdoptV3()
	v3, err := v3db.Marshal(&pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 1000)}})
	g.ok(err)
	term, lost := uint64(1), put("replaced"+strings.Repeat(".", 1000))
	write := func(index, committed uint64, data []byte) {
		g.ok(log.Append(wal.Batch{
			Entries: []wal.Entry{{Term: term, Index: index, Data: data}}, State: &wal.HardState{Term: term, Commit: committed},
		}))
	}
	for index := uint64(1); index < 300; index++ {
		if random.IntN(40) == 0 {
			for i := range random.Uint64N(30) {
				write(index+i, index-1, lost.Marshal())
			}
			term++
		}
		data := v3
		if index/40%3 == 1 || random.IntN(10) == 0 {
			c := put(fmt.Sprint(index, strings.Repeat(".", 1000)))
			data, values = c.Marshal(), append(values, c.Val)
			g.store.Apply(index, term, c)
		}
		write(index, index-1, data)
		if g.store.Publish(index, term); random.IntN(3) == 0 {
			g.now = g.now.Add(time.Second)
			g.Published()
		}
	}
	return values
}

func TestExtractsKeepEveryState(t *testing.T) {
	need.Long(t)
	for seed := range uint64(2) {
		g := newRig(t)
		values := g.mixedLog(rand.New(rand.NewPCG(seed, 0)))
		check := func(when string) (refused int) {
			hold := &budget.Hold{Account: budget.New(budget.Options{}).Account(t.Context())}
			for i, want := range values {
				s, err := g.AtIndex(t.Context(), hold, Scope{Key: "/a"}, uint64(i+1))
				if hold.Keep(0); when == "damaged" && errors.As(err, new(*BeyondReach)) {
					refused++
				} else if err != nil || s.View.Root().Child("1").Child("a").Value() != want {
					t.Fatalf("seed %d, %s: index %d is wrong: %v", seed, when, i+1, err)
				}
			}
			return refused
		}
		all := g.stock().segments
		for _, f := range all[:len(all)-1] {
			g.ok(g.Retire(f.path()))
			g.o.FS = noRemoval{fsys.OS}
			new(extractor).extractAll(t.Context(), g.Past)
			g.o.FS = fsys.OS
			new(extractor).extractAll(t.Context(), g.Past)
		}
		if before, after := sizeOf(all), sizeOf(g.stock().segments); after > before*9/10 {
			t.Errorf("seed %d: %d of %d bytes are left", seed, after, before)
		}
		check("extracted")
		first := g.extracts().files()[0]
		if g.ok(os.Truncate(first.path(), first.size/2)); check("damaged") == 0 {
			t.Errorf("seed %d: the damage went unseen", seed)
		}
	}
}

// noRemoval leaves the files as a crash does that comes right after an extract was written.
type noRemoval struct{ fsys.FS }

func (noRemoval) Remove(string) error { return os.ErrPermission }
