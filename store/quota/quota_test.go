package quota

import (
	"bytes"
	"fmt"
	"path"
	"reflect"
	"strings"
	"testing"

	"go.uber.org/zap"
	"pgregory.net/rapid"

	"pando/store"
	"pando/test/harness/seeds/property"
	"pando/tree"
)

func put(key string, size int) store.Command {
	return store.Command{Method: store.MethodPut, Path: store.KeysPrefix + key, Val: strings.Repeat("v", size)}
}

func apply(s *store.Store, c store.Command) store.Result {
	defer s.Publish(1, 1)
	return s.Apply(1, 1, c)
}

// counted adds the weights of all nodes below a directory, one by one.
func counted(dir string, n *tree.Node) (sum int64) {
	for child := range n.Children() {
		full := dir + "/" + child.Name()
		sum += own(full, child) + counted(full, child)
	}
	return sum
}

// TestPlanForeseesTheWeight: no command adds more than its plan says, a plain write adds exactly that,
// and a member that restores a snapshot counts the same.
func TestPlanForeseesTheWeight(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		s := store.New(store.Options{})
		q := New(NewAccount(s, 0), 0, 1<<30, zap.NewNop())
		for range 60 {
			c := put(rapid.StringMatching(`(/(a|a-rather-long-name|_c)){1,4}/?`).Draw(t, "key"), rapid.SampledFrom([]int{0, 1, 500}).Draw(t, "size"))
			c.Method = rapid.SampledFrom([]string{"PUT", "PUT", "POST", "DELETE"}).Draw(t, "method")
			c.Dir, c.Recursive = rapid.Bool().Draw(t, "dir"), true
			c.PrevExist, c.Refresh = rapid.Ptr(rapid.Bool(), true).Draw(t, "prevExist"), rapid.Ptr(rapid.Bool(), true).Draw(t, "refresh")
			c.Expiration = rapid.SampledFrom([]int64{0, 1 << 62}).Draw(t, "expiration")
			p, before, tried := q.Plan(), Used(s.View()), s.View().Try(c)
			p.Command(&c)
			result := apply(s, c)
			grown := Used(s.View()) - before
			if !reflect.DeepEqual(tried, result.Err) {
				t.Fatalf("%+v: tried %v, applied %v", c, tried, result.Err)
			}
			exact := !c.Dir && result.Err == nil
			if c.Method != "DELETE" && (grown > max(p.total, 0) || grown > atMost(&c) || exact && grown != p.total) {
				t.Fatalf("%+v: grown by %d, planned %d, at most %d", c, grown, p.total, atMost(&c))
			}
			if want := counted(store.KeysPrefix, keysOf(s.View())); before+grown != want {
				t.Fatalf("%+v: the weight is %d, and the nodes have %d", c, before+grown, want)
			}
		}
		var image bytes.Buffer
		_, _ = s.Image().WriteTo(&image)
		other := store.New(store.Options{})
		install, err := other.Prepare(&image)
		if err != nil {
			t.Fatal(err)
		}
		install()
		if Used(other.View()) != Used(s.View()) {
			t.Fatalf("restored: %d, want %d", Used(other.View()), Used(s.View()))
		}
	})
}

func TestWhoHasRoom(t *testing.T) {
	const k, m = 1 << 10, 1 << 20
	refresh := put("/big/k", 0)
	refresh.Refresh, refresh.Expiration = new(true), 1<<62
	for name, c := range map[string]struct {
		stored, inFlight map[string]int
		write            store.Command
		allowed          bool
	}{
		"below seven eighths":          {map[string]int{"/big/k": 6 * m}, nil, put("/big/l", 900*k), true},
		"into the last eighth":         {map[string]int{"/big/k": 7 * m}, nil, put("/big/l", 1), false},
		"with a write in flight":       {map[string]int{"/big/k": 6 * m}, map[string]int{"/big/m": 900 * k}, put("/big/l", 900*k), false},
		"the same size":                {map[string]int{"/big/k": 9 * m}, nil, put("/big/k", 9*m), true},
		"a first TTL":                  {map[string]int{"/big/k": 9 * m}, nil, refresh, true},
		"a user":                       {map[string]int{"/big/k": 9 * m}, nil, store.Command{Method: "PUT", Path: "/2/users/u", Val: "{}"}, true},
		"a small directory":            {map[string]int{"/big/k": 9 * m}, nil, put("/service/leader", 9), true},
		"one that would be large":      {map[string]int{"/big/k": 7 * m}, nil, put("/service/leader", m), false},
		"small ones share an eighth":   {map[string]int{"/big/k": 9 * m, "/a/k": 600 * k}, nil, put("/b/k", 600*k), false},
		"also in flight":               {map[string]int{"/big/k": 9 * m}, map[string]int{"/a/k": 600 * k}, put("/b/k", 600*k), false},
		"keys in / are one directory":  {map[string]int{"/k": 7 * m}, nil, put("/l", 1), false},
		"which may be small":           {map[string]int{"/big/k": 9 * m}, nil, put("/l", 1), true},
		"directories on the way count": {map[string]int{"/big/k": 7*m - 100*k}, nil, put("/big"+strings.Repeat("/d", 1000), 1), false},
	} {
		s := store.New(store.Options{})
		q := New(NewAccount(s, 0), 8*m, 1<<30, zap.NewNop())
		for key, size := range c.stored {
			apply(s, put(key, size))
		}
		var earlier Reservation
		for key, size := range c.inFlight {
			earlier, _ = q.ReserveFor(new(put(key, size)))
		}
		room, refusal := q.ReserveFor(&c.write)
		if (refusal == nil) != c.allowed {
			t.Errorf("%s: %v", name, refusal)
		}
		q.Release(earlier)
		if q.Release(room); q.inFlight.Load() != 0 || len(q.byDir) != 0 {
			t.Errorf("%s: %d bytes and %v stay reserved", name, q.inFlight.Load(), q.byDir)
		}
	}
}

func TestNeighbourCannotTakeTheRoomOfALock(t *testing.T) {
	const limit, soon, late = 256 << 10, 1 << 61, 1 << 62
	for _, c := range []struct {
		lock, neighbour string
		expiration      int64
	}{
		{"/service/pg/leader", "/job%d/out", 0},
		{"/service/pg/leader", "/job%d/out", late},
		{"/service/pg/leader", "/service/jobs/%d", late},
		{"/service/pg/leader", "/service/pg/%d", 0},
		{"/service/pg/leader", "/%d", late},
		{"/lock", "/%d", 0},
		{"/lock", "/job%d/out", late},
	} {
		s := store.New(store.Options{})
		q := New(NewAccount(s, 0), limit, 1<<30, zap.NewNop())
		write := func(key string, size int, expiration int64) bool {
			command := put(key, size)
			command.Expiration = expiration
			room, refusal := q.ReserveFor(&command)
			defer q.Release(room)
			return refusal == nil && apply(s, command).Err == nil
		}
		write(c.lock, 500, soon)
		apply(s, store.Command{Method: store.MethodSync, Time: soon})
		for i := 0; write(fmt.Sprintf(c.neighbour, i), 1, c.expiration); i++ {
			if Used(s.View()) > limit+limit/lockShare {
				t.Fatalf("%+v: the neighbour has no bound", c)
			}
		}
		if write(c.lock, 500, 0) || write(c.lock, smallKey, soon) {
			t.Errorf("%+v: a key that is permanent or large has room", c)
		}
		if !write(c.lock, 500, soon) {
			t.Errorf("%+v: the lock has no room", c)
		}
		leased := q.Plan()
		leased.PutLeased(c.lock+"3", 500)
		_, refusal := q.Reserve(leased)
		if apart := path.Dir(c.lock) != path.Dir(c.neighbour); apart != (refusal == nil) {
			t.Errorf("%+v: a key with a lease gets %v", c, refusal)
		}
	}
}

// BenchmarkReserve is what the quota adds to an ordinary PUT.
func BenchmarkReserve(b *testing.B) {
	q, c := New(NewAccount(store.New(store.Options{}), 0), 0, 1<<30, zap.NewNop()), put("/service/batman/leader", 100)
	for b.Loop() {
		room, _ := q.ReserveFor(&c)
		q.Release(room)
	}
}
