//go:build long

package v3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestFullDisk: when something else fills the disk, puts are refused, what makes room goes on, and the server lives.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	dir := server.SmallDisk(t, "100m")
	s := start(t, filepath.Join(dir, "data"), "--auto-compaction-retention=0", unhurried)
	c := connect(t, s)
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	lease, err := c.Grant(ctx, 3600)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 200 {
		var ops []clientv3.Op
		for j := range 100 {
			ops = append(ops, clientv3.OpPut(fmt.Sprintf("%s%d-%d", strings.Repeat("k", 200), i, j), "", clientv3.WithLease(lease.ID)))
		}
		if _, err := c.Txn(ctx).Then(ops...).Commit(); err != nil {
			t.Fatal(err)
		}
	}
	filler := server.FillDisk(t, dir)
	server.Until(t, "a put fails", func() bool { // the server looks at the disk now and then
		_, err = c.Put(ctx, "a", "1")
		return err != nil
	})
	if !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Fatal(err)
	}
	if _, err := c.Revoke(ctx, lease.ID); err != nil {
		t.Error(err)
	}
	r, err := c.Get(ctx, "k", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil || r.Count != 0 {
		t.Errorf("%+v, %v", r, err)
	}
	if _, err := c.Compact(ctx, r.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Error(err)
	}
	if !s.Running() {
		t.Fatalf("the server has ended:\n%s", s.Log())
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	server.Until(t, "the server sees the room", func() bool {
		_, err = c.Put(ctx, "a", "1")
		return !errors.Is(err, rpctypes.ErrNoSpace)
	})
	if err != nil {
		t.Error(err)
	}
}

// TestFullDiskCostsOneMember: a member whose disk is full lives, the others go on, and it has everything when there is room.
func TestFullDiskCostsOneMember(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3, Direct: true, Binary: cluster.Chosen(t), Args: []string{"--enable-v3"}})
	full, others := c.Members()[0], c.Members()[1:]
	dir := server.SmallDisk(t, "250m")
	full.Dir = filepath.Join(dir, "data")
	c.StartAll()
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	client := content.Connect(t, cluster.Endpoints(others)...)
	if _, err := client.Put(ctx, "k", "1"); err != nil {
		t.Fatal(err)
	}
	filler := server.FillDisk(t, dir)
	for i := range 200 { // more than the log of the full member has room for
		if _, err := client.Put(ctx, fmt.Sprint("k", i%20), strings.Repeat("x", 256<<10)); err != nil {
			t.Fatalf("put %d: %v", i, err)
		}
	}
	if strings.Contains(full.Log(), "FATAL") {
		t.Fatal("the full disk has ended a member")
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	sameKeys(t, c)
}

// TestSmallRequestsThatWriteMuch: the disk's room is compared with what a request would write.
func TestSmallRequestsThatWriteMuch(t *testing.T) {
	t.Parallel()
	dir := server.SmallDisk(t, "600m")
	s := start(t, filepath.Join(dir, "data"), "--snapshot-count=100000")
	c, ctx := connect(t, s), t.Context()
	var again []clientv3.Op
	for i := range 80 {
		key := fmt.Sprint("/d/", i)
		if _, err := c.Put(ctx, key, strings.Repeat("x", 1<<20)); err != nil {
			t.Fatal(err)
		}
		again = append(again, clientv3.OpPut(key, "", clientv3.WithIgnoreValue()))
	}
	filler := server.FillDisk(t, dir)
	putUntil := func(want error) { // the server looks at the disk now and then
		server.Until(t, fmt.Sprint("a put gives ", want), func() bool {
			_, err := c.Put(ctx, "a", "1")
			return errors.Is(err, want)
		})
	}
	putUntil(rpctypes.ErrNoSpace)
	info, err := os.Stat(filler)
	if err == nil {
		err = os.Truncate(filler, info.Size()-60<<20)
	}
	if err != nil {
		t.Fatal(err)
	}
	putUntil(nil)
	if _, err := c.Txn(ctx).Then(again...).Commit(); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("all values again: %v", err)
	}
	if a := server.Do(t, s.Endpoint, http.MethodPut, "/v2/shares/d"); a.Status != http.StatusServiceUnavailable {
		t.Errorf("sharing them: %v", a)
	}
	var all sync.WaitGroup
	for _, put := range slices.Repeat(again, 3) {
		all.Go(func() {
			if _, err := c.Do(ctx, put); err != nil && !errors.Is(err, rpctypes.ErrNoSpace) {
				t.Errorf("one value again: %v", err)
			}
		})
	}
	all.Wait()
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
}

// TestPausedLeaderHandsOver: a leader whose log has room, and whose database has none, is not healthy
// and lets another member lead. It stops in order, and catches up after a start on the full disk.
func TestPausedLeaderHandsOver(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3, Direct: true, Binary: cluster.Chosen(t), Args: []string{"--enable-v3"}})
	full, others := c.Members()[0], c.Members()[1:]
	dir, log := server.SmallDisk(t, "100m"), "--wal-dir="+filepath.Join(t.TempDir(), "wal")
	full.Dir = filepath.Join(dir, "data")
	full.Args = []string{log}
	c.StartAll()
	client, own := content.Connect(t, cluster.Endpoints(others)...), content.Connect(t, full.Endpoint)
	// A commit copies the last few values into adjacent pages. With values of 1 MiB it may find no
	// such pages, and the member then pauses in the middle of that commit, which another test covers.
	const valueBytes = 256 << 10
	put := func(through *clientv3.Client) {
		server.Eventually(t, "a put", func() error {
			_, err := through.Put(t.Context(), "k", strings.Repeat("x", valueBytes))
			return err
		})
	}
	put(own)
	c.MoveLeader(full)
	filler := server.FillDisk(t, dir)
	for range (30 << 20) / valueBytes {
		put(client)
	}
	full.AwaitLog("paused until there is room")
	server.Until(t, "another member leads", func() bool { return c.AwaitLeader(c.Members()...) != full })
	server.Until(t, "it is not healthy", func() bool { return !full.Healthy() })
	if _, err := own.Get(t.Context(), "k", clientv3.WithSerializable()); err != nil {
		t.Error(err)
	}
	full.Stop()
	full.Launch()
	full.AwaitLog("paused until there is room")
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	c.AwaitReady(full)
	sameKeys(t, c)
}
